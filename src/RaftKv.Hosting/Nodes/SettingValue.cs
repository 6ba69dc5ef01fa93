using System.Globalization;
using System.Reflection;

namespace RaftKv.Hosting.Nodes;

/// <summary>
/// Finds the mistakes that the framework's binder lets pass. It skips a value of the wrong shape, accepts any number
/// for an enum, and combines a list of names: <c>Start=Init,Join</c> would begin a recovery. Its own
/// messages name types of .NET.
/// </summary>
internal static class SettingValue
{
    /// <param name="setting">The setting.</param>
    /// <param name="entry">The key after the setting's name; <see langword="null"/> if there is none.</param>
    /// <param name="value">The text.</param>
    /// <returns>The problem, to follow the name in a message; <see langword="null"/> if there is none.</returns>
    public static string? ProblemOf(PropertyInfo setting, string? entry, string? value)
    {
        if (setting.Name == nameof(ServerSettings.Members))
        {
            var fits = entry is null ? string.IsNullOrEmpty(value) : value is not null && !entry.Contains(':');
            return fits ? null : "must have an address for each id, such as { \"1\": \"host:7001\" }";
        }

        var type = setting.PropertyType;
        return entry is not null ? "must be a single value"
            : value is { Length: > 0 } && Expected(Nullable.GetUnderlyingType(type) ?? type, value) is { } expected
                ? $"must be {expected}, but is '{value}'"
                : null;
    }

    /// <summary>Describes the right values; <see langword="null"/> if the text is one.</summary>
    private static string? Expected(Type type, string text) =>
        type.IsEnum && !IsOneOf(type, text) ? string.Join(" or ", Enum.GetNames(type))
        : type == typeof(bool) && !bool.TryParse(text, out _) ? "true or false"
        : type == typeof(int) && !int.TryParse(text, CultureInfo.InvariantCulture, out _)
            ? $"a whole number up to {int.MaxValue}"
        : null;

    private static bool IsOneOf(Type names, string text) =>
        !text.Contains(',') && Enum.TryParse(names, text, ignoreCase: true, out var value)
        && Enum.IsDefined(names, value);
}
