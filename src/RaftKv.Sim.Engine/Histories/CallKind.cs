using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Sim;

/// <summary>What a sweep must know about a call of a history, to tell that some calls never return.</summary>
/// <param name="Operation">The name of the repeated operation that has made it; null: none has.</param>
/// <param name="Kind">See <see cref="Of"/>.</param>
/// <param name="HasReturned">Whether the history has its answer.</param>
internal sealed record CallKind(string? Operation, string? Kind, bool HasReturned)
{
    /// <summary>
    /// The kind of a request: its first enum, such as <c>Get</c>, or else its type; null for plain data.
    /// </summary>
    public static string? Of<TInput>(TInput input)
        where TInput : notnull
    {
        if (input is Enum)
            return $"{input}";
        if (input.GetType() != typeof(TInput))
            return input is IConvertible or ITuple ? null : input.GetType().Name;
        return EnumOf<TInput>.Property?.GetValue(input)?.ToString();
    }

    /// <summary>The name of the demand that some call of a kind returns.</summary>
    public static string PropertyOf(string kind) => $"a call of the kind {kind} returns";

    private static class EnumOf<TInput>
    {
        public static readonly PropertyInfo? Property = typeof(TInput)
            .GetProperties(BindingFlags.Instance | BindingFlags.Public)
            .Where(each => each is { PropertyType.IsEnum: true, CanRead: true } && each.GetIndexParameters() is [])
            .MinBy(each => each.MetadataToken);
    }
}
