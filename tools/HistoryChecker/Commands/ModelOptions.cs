using System.CommandLine;
using RaftKv.Linearizability;
using RaftKv.Linearizability.Jepsen;

namespace RaftKv.HistoryChecker.Commands;

/// <summary>The options that say how to read a file: <c>--model cas-register --initial 0</c>.</summary>
/// <param name="followsKnossos">Whether by default registers start as 0, and reads of nil are left out.</param>
internal sealed class ModelOptions(bool followsKnossos = false)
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
            + (followsKnossos ? "0, as in the test data of Knossos" : "nil for registers, 0 for counters"),
        HelpName = "value",
    };

    private readonly Option<string?> _nilReads = new Option<string?>("--nil-reads")
    {
        Description = "check: a read of nil says that nobody wrote the register or counter; ignore: it says nothing"
            + (followsKnossos ? "; by default as in Knossos" : "; needed only if the verdict depends on it"),
        HelpName = "check|ignore",
    }.AcceptOnlyFromAmong("check", "ignore");

    public void AddTo(Command command)
    {
        command.Options.Add(_model);
        command.Options.Add(_initial);
        command.Options.Add(_nilReads);
    }

    public HistoryOptions From(ParseResult result) => new()
    {
        Model = result.GetValue(_model),
        Initial = result.GetValue(_initial),
        IgnoresNilReads = result.GetValue(_nilReads) is { } choice ? choice == "ignore" : null,
        StartsAsZero = followsKnossos,
        FollowsKnossos = followsKnossos,
    };
}
