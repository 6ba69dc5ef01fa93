using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftKv.Mutation;

/// <summary>Finds the variable that someone could have written by mistake in the place of another.</summary>
internal sealed class WrongVariable(SemanticModel model)
{
    private readonly Dictionary<SyntaxNode, Read[]> _readsByMember = [];

    /// <summary>The last other variable of the same type that the method reads before; null if there is none.</summary>
    public string? For(ExpressionSyntax node)
    {
        if (!IsRead(node) || node.FirstAncestorOrSelf<MemberDeclarationSyntax>() is not { } member)
            return null;
        var reads = ReadsIn(member);
        if (Array.Find(reads, read => read.Node == node) is not { } own)
            return null;

        // Nobody compares a variable with itself.
        var beside = node.Parent!.ChildNodes().Select(operand => $"{operand}").ToHashSet();
        return reads.TakeWhile(read => read != own)
            .Where(read => SymbolEqualityComparer.Default.Equals(read.Type, own.Type))
            .Select(read => $"{read.Node}")
            .LastOrDefault(text => !beside.Contains(text));
    }

    private Read[] ReadsIn(SyntaxNode member)
    {
        if (_readsByMember.TryGetValue(member, out var known))
            return known;
        var reads = new List<Read>();
        foreach (var node in member.DescendantNodes().OfType<ExpressionSyntax>().Where(IsRead))
        {
            if (TypeOfVariable(node) is { TypeKind: not TypeKind.Error } type)
                reads.Add(new Read(node, type));
        }

        _readsByMember[member] = [.. reads];
        return _readsByMember[member];
    }

    private ITypeSymbol? TypeOfVariable(ExpressionSyntax node) => model.GetSymbolInfo(node).Symbol switch
    {
        ILocalSymbol local => local.Type,
        IParameterSymbol parameter => parameter.Type,
        IFieldSymbol { IsStatic: false } field => field.Type,
        IPropertySymbol { IsStatic: false } property => property.Type,
        _ => null,
    };

    private static bool IsRead(ExpressionSyntax node) =>
        node is IdentifierNameSyntax or MemberAccessExpressionSyntax && node.Parent switch
        {
            BinaryExpressionSyntax or EqualsValueClauseSyntax or ReturnStatementSyntax => true,
            ArgumentSyntax argument => argument.RefKindKeyword.IsKind(SyntaxKind.None),
            AssignmentExpressionSyntax assignment => assignment.Right == node,
            _ => false,
        };

    private sealed record Read(ExpressionSyntax Node, ITypeSymbol Type);
}
