using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Numerics;

namespace RaftKv.Sim.Commands;

/// <summary>Parses numbers on the command line, and reports text that is not a number within the range.</summary>
internal static class NumberOption
{
    /// <summary>Creates an option for a whole number within a range, with a default.</summary>
    public static Option<int> Count(string name, string description, int least, int most, int usual) => new(name)
    {
        Description = description,
        HelpName = "N",
        DefaultValueFactory = _ => usual,
        CustomParser = Parser(name, least, most),
    };

    public static Func<ArgumentResult, T> Parser<T>(string name, T min, T max, string what = "a whole number")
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
