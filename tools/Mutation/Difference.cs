using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftKv.Mutation;

/// <summary>
/// Writes the condition under which a mutant acts differently from the right code. Most seeds pass a guard without
/// needing it, and those cannot notice that it is missing.
/// </summary>
internal static partial class Difference
{
    /// <summary>The condition for a changed expression; null if its evaluation could have an effect.</summary>
    /// <remarks>In <c>count &gt; 0</c>, another number always differs, but the comparison rarely does.</remarks>
    public static string? Of(ExpressionSyntax right, string mutated)
    {
        var whole = right;
        while (whole.Parent is ExpressionSyntax outer && IsOperator(outer) && IsPure(outer))
            whole = outer;
        return Between(whole, $"{whole.ReplaceNode(right, SyntaxFactory.ParseExpression($"({mutated})"))}");
    }

    /// <summary>The condition for a removed statement; null if it always counts as a difference.</summary>
    public static string? OfRemoved(StatementSyntax statement) => statement switch
    {
        IfStatementSyntax guard when IsPure(guard.Condition) => $"{guard.Condition}",
        ExpressionStatementSyntax { Expression: AssignmentExpressionSyntax { OperatorToken.Text: "=" } assignment } =>
            Between(assignment.Left, $"{assignment.Right}"),
        ExpressionStatementSyntax { Expression: ConditionalAccessExpressionSyntax call } when IsPure(call.Expression) =>
            $"{call.Expression} is not null",
        _ => null,
    };

    private static bool IsOperator(ExpressionSyntax expression) =>
        expression is BinaryExpressionSyntax or ParenthesizedExpressionSyntax or PrefixUnaryExpressionSyntax
        && !expression.DescendantNodes().OfType<VariableDesignationSyntax>().Any();

    private static string? Between(ExpressionSyntax right, string mutated) =>
        IsPure(right) && IsPure(SyntaxFactory.ParseExpression(mutated))
            ? $"global::RaftKv.MutantSwitch.Differ({right}, {mutated})"
            : null;

    private static bool IsPure(ExpressionSyntax expression) => expression.DescendantNodesAndSelf().All(HasNoEffect);

    private static bool HasNoEffect(SyntaxNode node) => node switch
    {
        InvocationExpressionSyntax call => Question().IsMatch(call.Expression.GetLastToken().Text),
        PrefixUnaryExpressionSyntax unary => unary.OperatorToken.Text is not ("++" or "--"),
        PostfixUnaryExpressionSyntax unary => unary.OperatorToken.Text is not ("++" or "--"),
        _ => node is not (AssignmentExpressionSyntax or AwaitExpressionSyntax or BaseObjectCreationExpressionSyntax),
    };

    /// <summary>The names of methods that only answer a question.</summary>
    [GeneratedRegex(
        "^((Is|Has)[A-Z].*|Contains.*|Min|Max|Any|All|Exists|Equals|SequenceEqual|StartsWith|.*CompareTo)$")]
    private static partial Regex Question();
}
