using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>How schedules are written, to files and to workers.</summary>
internal static class ScheduleJson
{
    public static readonly JsonSerializerOptions Options = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        IgnoreReadOnlyProperties = true,
        RespectNullableAnnotations = true,
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Converters = { new JsonStringEnumConverter(), new RatioConverter() },
    };

    private sealed class RatioConverter : JsonConverter<Ratio>
    {
        public override Ratio Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var parts = (reader.GetString() ?? "").Split('/');
            return parts.Length == 2
                && int.TryParse(parts[0], CultureInfo.InvariantCulture, out var numerator)
                && int.TryParse(parts[1], CultureInfo.InvariantCulture, out var denominator)
                && denominator > 0 && numerator >= 0 && numerator <= denominator
                ? new Ratio(numerator, denominator)
                : throw new JsonException("A ratio such as \"1/20\" is expected.");
        }

        public override void Write(Utf8JsonWriter writer, Ratio value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString());
    }
}
