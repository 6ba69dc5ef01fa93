using System.CommandLine;
using System.Text.Json.Nodes;
using RaftKv.Linearizability;
using RaftKv.Terminals;

namespace RaftKv.HistoryChecker.Commands;

/// <summary>The output of a command: lines of text, or with <c>--json</c> one JSON object in each line.</summary>
internal sealed class Printer(ParseResult parsed, Option<bool> json)
{
    private readonly bool _isJson = parsed.GetValue(json);
    private readonly TextWriter _output = parsed.InvocationConfiguration.Output;

    /// <summary>Errors and warnings are text, also with <c>--json</c>.</summary>
    public TextWriter Error => parsed.InvocationConfiguration.Error;

    public static Option<bool> JsonOption() =>
        new("--json") { Description = "print one JSON object for each file instead of text" };

    /// <summary>Prints a line, unless the user wants JSON.</summary>
    public void Line(string text)
    {
        if (!_isJson)
            _output.WriteLine(text);
    }

    /// <summary>Prints an object if the user wants JSON.</summary>
    public void Json(JsonObject result)
    {
        if (_isJson)
            JsonLine.Write(_output, result);
    }

    public ProgressBar ShowProgress(Func<TimeSpan, Progress> read) => new(_output, read);

    /// <summary>The name of a verdict, in colour on a terminal.</summary>
    public string Name(Verdict verdict) => Screen.Paint(_output, verdict.Name(), verdict switch
    {
        Verdict.Linearizable => Tone.Good,
        Verdict.Illegal => Tone.Bad,
        _ => Tone.Undecided,
    });
}
