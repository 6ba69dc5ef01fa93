using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftKv.Terminals;

/// <summary>The output of <c>--json</c>: one object in each line.</summary>
internal static class JsonLine
{
    // The output is no HTML, so letters and apostrophes stay readable. Control characters are still escaped.
    private static readonly JsonSerializerOptions _options =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static void Write(TextWriter output, JsonObject result) => output.WriteLine(result.ToJsonString(_options));

    public static JsonArray ArrayOf<T>(IEnumerable<T> items, Func<T, JsonNode?> describe) =>
        new([.. items.Select(describe)]);
}
