using System.Reflection;

namespace RaftKv.Hosting.Nodes;

/// <summary>
/// Finds the mistakes that the framework's binder lets pass. It skips a value of the wrong shape, accepts any number
/// for an enum, and combines a list of names: <c>Start=Init,Join</c> would begin a recovery.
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
            : type.IsEnum && value is { Length: > 0 } && !IsOneOf(type, value)
                ? $"must be {string.Join(" or ", Enum.GetNames(type))}, but is '{value}'"
                : null;
    }

    private static bool IsOneOf(Type names, string text) =>
        !text.Contains(',') && Enum.TryParse(names, text, ignoreCase: true, out var value)
        && Enum.IsDefined(names, value);
}
