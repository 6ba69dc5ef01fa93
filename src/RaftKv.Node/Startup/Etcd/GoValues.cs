using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftKv.Node.Startup;

/// <summary>Reads values as Go's package <c>flag</c> does. Each method returns null for an invalid text.</summary>
internal static partial class GoValues
{
    public static bool? Bool(string text) => text switch
    {
        "1" or "t" or "T" or "true" or "TRUE" or "True" => true,
        "0" or "f" or "F" or "false" or "FALSE" or "False" => false,
        _ => null,
    };

    /// <summary>A number, also with underscores or the prefix of another base. A leading zero means octal.</summary>
    public static long? Number(string text)
    {
        if (NumberSyntax().Match(text) is not { Success: true, Groups: var parts })
            return null;
        var radix = parts["base"].Value.ToUpperInvariant() switch { "0X" => 16, "0B" => 2, "" => 10, _ => 8 };
        Int128 value = 0;
        foreach (var letter in parts["digits"].Value.Where(letter => letter != '_'))
        {
            var digit = Convert.ToInt32($"{letter}", 16);
            value = (value * radix) + digit;
            if (digit >= radix || value > long.MaxValue)
                return null;
        }

        return text[0] == '-' ? -(long)value : (long)value;
    }

    /// <summary>A duration such as <c>1h30m</c> or <c>0.5s</c>, in seconds.</summary>
    public static double? Seconds(string text)
    {
        if (DurationSyntax().Match(text) is not { Success: true, Groups: var parts })
            return null;
        var seconds = parts["count"].Captures.Zip(parts["unit"].Captures).Sum(part =>
            double.Parse(part.First.Value, CultureInfo.InvariantCulture)
            * part.Second.Value switch { "h" => 3600, "m" => 60, "s" => 1, "ms" => 1e-3, "ns" => 1e-9, _ => 1e-6 });
        return text[0] == '-' ? -seconds : seconds;
    }

    /// <summary>Describes the valid values of a type; <see langword="null"/> if the text is valid.</summary>
    public static string? Expected(GoType type, string text) => type switch
    {
        GoType.Bool when Bool(text) is null => "true or false",
        GoType.Number when Number(text) is null => "a whole number",
        GoType.Duration when Seconds(text) is null => "a duration such as 5s or 1h30m",
        _ => null,
    };

    [GeneratedRegex(@"\A[-+]?((?<base>0[xXoObB]?)_?)?(?<digits>[0-9a-fA-F]+(_[0-9a-fA-F]+)*)\z")]
    private static partial Regex NumberSyntax();

    [GeneratedRegex(@"\A[-+]?(0|((?<count>[0-9]+(\.[0-9]*)?|\.[0-9]+)(?<unit>ns|[uµμ]s|ms|s|m|h))+)\z")]
    private static partial Regex DurationSyntax();
}
