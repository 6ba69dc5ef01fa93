using System.Linq.Expressions;
using System.Reflection;

namespace RaftKv.Classes;

/// <summary>Evaluates the arguments in the expression of a call.</summary>
internal static class CallExpressions
{
    /// <summary>Reads constants and captured variables directly, because the interpreter is slow.</summary>
    public static object? Evaluate(Expression argument) => argument switch
    {
        ConstantExpression constant => constant.Value,
        MemberExpression { Member: FieldInfo field, Expression: { } owner } => field.GetValue(Evaluate(owner)),
        MemberExpression { Member: PropertyInfo property, Expression: { Type.IsValueType: false } owner }
            when owner is MemberExpression { Member: FieldInfo } && Evaluate(owner) is { } target =>
            property.GetValue(target, BindingFlags.DoNotWrapExceptions, null, null, null),
        _ => Interpret(argument)(),
    };

    /// <summary>
    /// Makes a delegate for one use. The interpreter starts faster, but cannot hold a span, to which C# 14 converts an
    /// array for calls such as <c>Contains</c>.
    /// </summary>
    public static T Compile<T>(Expression<T> lambda)
    {
        var spans = new SpanFinder();
        spans.Visit(lambda);
        return lambda.Compile(preferInterpretation: !spans.HasFound);
    }

    private static Func<object?> Interpret(Expression argument)
    {
        try
        {
            var boxed = Expression.Convert(argument, typeof(object));
            return Compile(Expression.Lambda<Func<object?>>(boxed));
        }
        catch (InvalidOperationException unbound)
        {
            throw new ArgumentException($"The argument '{argument}' uses the state, which only servers have.", unbound);
        }
    }

    private sealed class SpanFinder : ExpressionVisitor
    {
        public bool HasFound { get; private set; }

        public override Expression? Visit(Expression? node)
        {
            HasFound |= node is { Type.IsByRefLike: true };
            return base.Visit(node);
        }
    }
}
