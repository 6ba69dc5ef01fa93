using System.Text.Json;
using System.Text.RegularExpressions;

namespace RaftKv.Sim;

/// <summary>Words a mistake in a user's JSON file. The library names our types, and can quote the whole file.</summary>
internal static partial class JsonProblem
{
    public static string Of(JsonException wrong)
    {
        // Only the reader throws a subclass, and the serializer wraps that.
        var isSyntax = wrong.GetType() != typeof(JsonException) || wrong.InnerException is JsonException;
        var text = wrong.Message.Split(" Path: ")[0];
        return text.Contains("any JSON tokens", StringComparison.Ordinal) ? "The file is empty."
            : isSyntax ? "This is not valid JSON. Look for a missing quote, comma or bracket."
            : text.Contains("could not be mapped", StringComparison.Ordinal) ? "There is no such field."
            : text.Contains("could not be converted", StringComparison.Ordinal) ? "This kind of value does not fit."
            : Internals().Replace(text, "");
    }

    [GeneratedRegex(@"( encountered during deserialization)? (for|of|on) type '[^']*'| Consider .*")]
    private static partial Regex Internals();
}
