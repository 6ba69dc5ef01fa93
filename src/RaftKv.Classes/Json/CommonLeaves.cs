using System.Text.Json;

namespace RaftKv.Classes.Json;

/// <summary>
/// Writes and reads the most frequent values as <see cref="JsonSerializer"/> does. A call of the serializer costs far
/// more than one such value, and a large state has millions.
/// </summary>
internal static class CommonLeaves
{
    /// <returns>Whether the value is one of them.</returns>
    public static bool TryWrite(Utf8JsonWriter json, object value)
    {
        switch (value)
        {
            case string text:
                json.WriteStringValue(text);
                return true;
            case int number:
                json.WriteNumberValue(number);
                return true;
            case long number:
                json.WriteNumberValue(number);
                return true;
            case decimal number:
                json.WriteNumberValue(number);
                return true;
            case bool flag:
                json.WriteBooleanValue(flag);
                return true;
            case Guid id:
                json.WriteStringValue(id);
                return true;
            case DateTimeOffset time:
                json.WriteStringValue(time);
                return true;
            default:
                return false;
        }
    }

    /// <returns><see langword="null"/> if the serializer must read the value, or name its fault.</returns>
    public static object? TryRead(ref Utf8JsonReader json, Type type) => json.TokenType switch
    {
        JsonTokenType.String when type == typeof(string) => json.GetString(),
        JsonTokenType.Number when type == typeof(int) => json.GetInt32(),
        JsonTokenType.Number when type == typeof(long) && json.TryGetInt64(out var number) => number,
        JsonTokenType.Number when type == typeof(decimal) && json.TryGetDecimal(out var number) => number,
        JsonTokenType.True or JsonTokenType.False when type == typeof(bool) => json.GetBoolean(),
        JsonTokenType.String when type == typeof(Guid) && json.TryGetGuid(out var id) => id,
        JsonTokenType.String when type == typeof(DateTimeOffset) && json.TryGetDateTimeOffset(out var time) => time,
        _ => null,
    };
}
