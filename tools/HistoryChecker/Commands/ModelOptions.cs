using System.CommandLine;
using RaftKv.Linearizability;
using RaftKv.Linearizability.Jepsen;

namespace RaftKv.HistoryChecker.Commands;

/// <summary>The options that say how to read a file: <c>--model cas-register --initial 0</c>.</summary>
/// <param name="startsAsZero">Whether the registers of Knossos start as 0 by default.</param>
internal sealed class ModelOptions(bool startsAsZero = false)
{
    private static readonly string _names = string.Join(", ", Workloads.All);

    private readonly Option<string?> _model = new("--model")
    {
        Description = $"one of {_names}; by default, the operations tell",
        HelpName = "name",
        Validators =
        {
            result =>
            {
                if (result.Tokens is [{ Value: var name }] && Workloads.Named(name) is null)
                    result.AddError($"--model must be one of {_names}, not '{name}'");
            },
        },
    };

    private readonly Option<string?> _initial = new("--initial")
    {
        Description = "initial value of each register or counter; by default "
            + (startsAsZero ? "0, as in the test data of Knossos" : "nil for registers, 0 for counters"),
        HelpName = "value",
    };

    public void AddTo(Command command)
    {
        command.Options.Add(_model);
        command.Options.Add(_initial);
    }

    public HistoryOptions From(ParseResult result) =>
        new() { Model = result.GetValue(_model), Initial = result.GetValue(_initial), StartsAsZero = startsAsZero };
}
