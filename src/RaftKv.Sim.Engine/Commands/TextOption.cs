using System.CommandLine;

namespace RaftKv.Sim.Commands;

/// <summary>Creates the options whose value is any text.</summary>
internal static class TextOption
{
    public static Option<string?> Of(string name, string placeholder, string description, string? usual = null) =>
        new(name)
        {
            Description = description,
            HelpName = placeholder,
            DefaultValueFactory = usual is null ? null : _ => usual,
        };

    public static Option<string?> Seeds(string usual) => Of("--seeds", "A..B", "The first and the last seed.", usual);
}
