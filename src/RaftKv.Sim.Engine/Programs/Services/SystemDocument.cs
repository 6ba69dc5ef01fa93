using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftKv.Sim.Programs;

/// <summary>The fields of a <see cref="SystemFile"/>.</summary>
internal sealed class SystemDocument
{
    public static JsonSerializerOptions Syntax { get; } = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        AllowTrailingCommas = true,
        ReadCommentHandling = JsonCommentHandling.Skip,
        AllowDuplicateProperties = false,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectNullableAnnotations = true,
    };

    public required Service?[] Services { get; init; }

    public Job? Client { get; init; }

    internal class Job
    {
        public required string Program { get; init; }

        [JsonConverter(typeof(Words))]
        public string? Arguments { get; init; }
    }

    internal sealed class Service
    {
        public required string Name { get; init; }

        public string? Program { get; init; }

        public string? Kind { get; init; }

        public int? Copies { get; init; }

        [JsonConverter(typeof(Words))]
        public string? Arguments { get; init; }

        public Dictionary<string, JsonElement>? Environment { get; init; }

        public int? Port { get; init; }

        [JsonConverter(typeof(Words))]
        public string? Setup { get; init; }

        public bool? Restarts { get; init; }

        public Build? Previous { get; init; }
    }

    internal sealed class Build : Job
    {
        public Dictionary<string, JsonElement>? Environment { get; init; }

        [JsonConverter(typeof(JobOrWords))]
        public object? Migration { get; init; }

        public Job? PreviousMigration { get; init; }

        public bool Rollback { get; init; }

        public bool AllowFailedRequests { get; init; }

        public int? AllowedPause { get; init; }
    }

    /// <summary>Reads a list of arguments, or a text with blanks between them.</summary>
    private sealed class Words : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var value = JsonElement.ParseValue(ref reader);
            return value.ValueKind == JsonValueKind.Array
                ? ArgumentText.Of(value.EnumerateArray().Select(Word))
                : Word(value);
        }

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            throw new NotSupportedException();

        private static string Word(JsonElement value) =>
            value.ValueKind == JsonValueKind.String && value.GetString() is { } text && !text.Contains('\0')
                ? text
                : throw new JsonException("An argument must be a text in quotes, without the character NUL.");
    }

    /// <summary>Reads a <see cref="Job"/>, or only its arguments.</summary>
    private sealed class JobOrWords : JsonConverter<object>
    {
        public override object? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.StartObject
                ? ((JsonConverter<Job>)options.GetConverter(typeof(Job))).Read(ref reader, typeof(Job), options)
                : new Words().Read(ref reader, typeof(string), options);

        public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options) =>
            throw new NotSupportedException();
    }
}
