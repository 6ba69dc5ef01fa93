using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Numerics;

namespace RaftKv.Sim.Commands;

/// <summary>Parses numbers on the command line, and reports text that is not a number within the range.</summary>
internal static class NumberOption
{
    /// <summary>Creates an option for a whole number within a range.</summary>
    public static Option<T> Count<T>(string name, string description, T least, T most, T? usual = null)
        where T : struct, INumber<T> => new(name)
        {
            Description = description,
            HelpName = "N",
            DefaultValueFactory = usual is { } value ? _ => value : null,
            CustomParser = Parser(name, least, most, "a whole number"),
        };

    /// <summary>Creates an option for a number of seconds.</summary>
    public static Option<double> Seconds(
        string name, string description, double? usual = null, double least = 0.001, double most = 1e6) => new(name)
        {
            Description = description,
            HelpName = "SECONDS",
            DefaultValueFactory = usual is { } value ? _ => value : null,
            CustomParser = Parser(name, least, most, "a number of seconds"),
        };

    private static Func<ArgumentResult, T> Parser<T>(string name, T min, T max, string what)
        where T : struct, INumber<T> => result =>
    {
        var text = result.Tokens.Single().Value;
        if (T.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)
            && number >= min && number <= max)
            return number;
        result.AddError(string.Create(
            CultureInfo.InvariantCulture, $"{name} must be {what} from {min} to {max}, but is '{text}'."));
        return min;
    };
}
