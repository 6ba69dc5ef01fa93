using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftKv.Mutation;

/// <summary>
/// Lists the mutants of a file, and writes some into its code, each behind a switch, so that one build serves them all:
/// <c>a &lt; b</c> becomes <c>(Switch.Is(7) ? a &lt;= b : a &lt; b)</c>.
/// </summary>
/// <param name="file">The name of the file.</param>
/// <param name="model">The meaning of its code.</param>
/// <param name="nextId">The id of the first mutant.</param>
/// <param name="isPlanted">Whether the mutant with an id is written into the code.</param>
internal sealed class Mutator(string file, SemanticModel model, int nextId, Predicate<int> isPlanted)
    : CSharpSyntaxRewriter
{
    /// <summary>The class with the switch, which <see cref="MutatedCopy"/> adds to the project.</summary>
    public const string Switch = "global::RaftKv.MutantSwitch.Is";

    private static readonly string[][] _opposites =
        [["<", "<="], [">", ">="], ["==", "!="], ["&&", "||"], ["+", "-"], ["Min", "Max"], ["true", "false"]];

    private readonly List<Mutant> _mutants = [];
    private readonly WrongVariable _wrongVariable = new(model);

    public IReadOnlyList<Mutant> Mutants => _mutants;

    /// <summary>Whether the switch of the mutant with an id also gets its <see cref="Difference"/>.</summary>
    public Predicate<int> IsCompared { get; init; } = _ => false;

    public override SyntaxNode? VisitBinaryExpression(BinaryExpressionSyntax node)
    {
        var visited = base.VisitBinaryExpression(node)!;
        if (Opposite(node.OperatorToken.Text) is { } opposite)
            visited = Replace(node, visited, $"{node.Left} {opposite} {node.Right}");
        if (node.OperatorToken.Text is not ("&&" or "||"))
            return visited;

        // One of two conditions is forgotten.
        visited = Replace(node, visited, $"{node.Left}");
        return Replace(node, visited, $"{node.Right}");
    }

    public override SyntaxNode? VisitIdentifierName(IdentifierNameSyntax node) =>
        Replace(node, node, _wrongVariable.For(node));

    public override SyntaxNode? VisitMemberAccessExpression(MemberAccessExpressionSyntax node) =>
        Replace(node, base.VisitMemberAccessExpression(node)!, _wrongVariable.For(node));

    public override SyntaxNode? VisitIfStatement(IfStatementSyntax node)
    {
        var visited = (IfStatementSyntax)base.VisitIfStatement(node)!;
        var leaves = node.Statement
            is ReturnStatementSyntax or ThrowStatementSyntax or ContinueStatementSyntax or BreakStatementSyntax;
        var isGuard = leaves && node.Else is null;
        return isGuard && !SetsVariable(node.Condition) ? Removable(node, visited) : visited;
    }

    public override SyntaxNode? VisitPrefixUnaryExpression(PrefixUnaryExpressionSyntax node) => Replace(
        node, base.VisitPrefixUnaryExpression(node)!,
        node.IsKind(SyntaxKind.LogicalNotExpression) ? $"{node.Operand}" : null);

    public override SyntaxNode? VisitLiteralExpression(LiteralExpressionSyntax node) => Replace(
        node, node, node.IsKind(SyntaxKind.NumericLiteralExpression)
            ? $"{node} + 1" : Opposite(node.Token.Text));

    public override SyntaxNode? VisitInvocationExpression(InvocationExpressionSyntax node) => Replace(
        node, base.VisitInvocationExpression(node)!,
        node.Expression is MemberAccessExpressionSyntax { Name.Identifier.Text: "Min" or "Max" } called
            ? $"{called.Expression}.{Opposite(called.Name.Identifier.Text)}{node.ArgumentList}"
            : node.Parent is IfStatementSyntax ? $"!{node}" : null);

    public override SyntaxNode? VisitExpressionStatement(ExpressionStatementSyntax node)
    {
        if (IsLogging(node))
            return node;
        var visited = (ExpressionStatementSyntax)base.VisitExpressionStatement(node)!;
        // The code after it may need the local variables that it declares or sets.
        var mayGo = !SetsVariable(node)
            && (node.Expression is not AssignmentExpressionSyntax { Left: var target } || IsMember(target));
        return mayGo ? Removable(node, visited) : visited;
    }

    // These run once for all mutants, must be constants, or only make texts.
    public override SyntaxNode? VisitAttributeList(AttributeListSyntax node) => node;

    public override SyntaxNode? VisitEnumDeclaration(EnumDeclarationSyntax node) => node;

    public override SyntaxNode? VisitParameter(ParameterSyntax node) => node;

    public override SyntaxNode? VisitConstantPattern(ConstantPatternSyntax node) => node;

    public override SyntaxNode? VisitRelationalPattern(RelationalPatternSyntax node) => node;

    public override SyntaxNode? VisitCaseSwitchLabel(CaseSwitchLabelSyntax node) => node;

    public override SyntaxNode? VisitThrowExpression(ThrowExpressionSyntax node) => node;

    public override SyntaxNode? VisitThrowStatement(ThrowStatementSyntax node) => node;

    public override SyntaxNode? VisitInterpolatedStringExpression(InterpolatedStringExpressionSyntax node) => node;

    public override SyntaxNode? VisitFieldDeclaration(FieldDeclarationSyntax node) =>
        node.Modifiers.Any(SyntaxKind.StaticKeyword) || node.Modifiers.Any(SyntaxKind.ConstKeyword)
            ? node : base.VisitFieldDeclaration(node);

    public override SyntaxNode? VisitPropertyDeclaration(PropertyDeclarationSyntax node) =>
        node.Modifiers.Any(SyntaxKind.StaticKeyword) ? node : base.VisitPropertyDeclaration(node);

    public override SyntaxNode? VisitMethodDeclaration(MethodDeclarationSyntax node) =>
        node.Identifier.Text == "ToString" ? node : base.VisitMethodDeclaration(node);

    private SyntaxNode Replace(ExpressionSyntax node, SyntaxNode visited, string? mutated)
    {
        // A variable that the expression declares would be declared twice.
        if (mutated is null || SetsVariable(node) || Add(node, $"{node}", mutated) is not { } id)
            return visited;
        var isOn = SwitchOf(id, Difference.Of(node, mutated));
        return SyntaxFactory.ParseExpression($"({isOn} ? {mutated} : {visited.WithoutTrivia()})")
            .WithTriviaFrom(node);
    }

    private StatementSyntax Removable(StatementSyntax node, StatementSyntax visited)
    {
        if (Add(node, $"{node}", "(removed)") is not { } id)
            return visited;
        var isOn = SwitchOf(id, Difference.OfRemoved(node));
        // The outer braces keep a following "else" with its own "if".
        return SyntaxFactory.ParseStatement($"{{ if (!{isOn}) {{ {visited.WithoutTrivia()} }} }}")
            .WithTriviaFrom(node);
    }

    private string SwitchOf(int id, string? difference) =>
        difference is not null && IsCompared(id) ? $"{Switch}({id}, () => {difference})" : $"{Switch}({id})";

    private bool IsLogging(ExpressionStatementSyntax node) =>
        node.Expression is InvocationExpressionSyntax call
        && model.GetSymbolInfo(call).Symbol is IMethodSymbol method
        && method.GetAttributes().Any(attribute => attribute.AttributeClass?.Name == "LoggerMessageAttribute");

    private static string? Opposite(string token) =>
        _opposites.FirstOrDefault(pair => pair.Contains(token))?.First(other => other != token);

    private static bool IsMember(ExpressionSyntax target) => target switch
    {
        TupleExpressionSyntax tuple => tuple.Arguments.All(part => IsMember(part.Expression)),
        IdentifierNameSyntax name => !char.IsLower(name.Identifier.Text[0]),
        _ => true,
    };

    private static bool SetsVariable(SyntaxNode node) =>
        node.DescendantNodes().Any(inner =>
            inner is VariableDesignationSyntax or ArgumentSyntax { RefKindKeyword.Text: "out" });

    private int? Add(SyntaxNode node, string before, string after)
    {
        var id = nextId++;
        var line = node.GetLocation().GetLineSpan().StartLinePosition.Line + 1;
        _mutants.Add(new Mutant(id, $"{file}:{line}", OneLine(before), OneLine(after)));
        return isPlanted(id) ? id : null;
    }

    private static string OneLine(string code) =>
        string.Join(' ', code.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
}
