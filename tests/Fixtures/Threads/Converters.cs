using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftKv.Threads;

/// <summary>The framework keeps a JSON converter, so only the first seed of a worker runs its constructor.</summary>
internal static class Converters
{
    public static bool Serializes() => JsonSerializer.Serialize(new Colour()) == "\"red\"";

    [JsonConverter(typeof(ColourConverter))]
    private sealed class Colour;

    private sealed class ColourConverter : JsonConverter<Colour>
    {
        private readonly IDictionary<int, string> _names = new Dictionary<int, string>();

        /// <summary>Each call of the interface is a place where threads can change.</summary>
        public ColourConverter()
        {
            for (var number = 0; number < 200; number++)
            {
                _names.Add(number, "grey");
                _names.Remove(number);
                _names[number] = "red";
            }
        }

        public override Colour Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, Colour value, JsonSerializerOptions options) =>
            writer.WriteStringValue(_names[0]);
    }
}
