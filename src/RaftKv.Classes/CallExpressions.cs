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

    private static Func<object?> Interpret(Expression argument)
    {
        try
        {
            var boxed = Expression.Convert(argument, typeof(object));
            return Expression.Lambda<Func<object?>>(boxed).Compile(preferInterpretation: true);
        }
        catch (InvalidOperationException unbound)
        {
            throw new ArgumentException($"The argument '{argument}' uses the state, which only servers have.", unbound);
        }
    }
}
