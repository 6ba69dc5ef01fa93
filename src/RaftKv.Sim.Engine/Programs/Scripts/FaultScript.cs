using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace RaftKv.Sim.Programs;

/// <summary>A <see cref="ScriptedFault"/> as schedules and workers get it. That class explains the members.</summary>
internal sealed record FaultScript(ScriptEffect Effect, bool HitsAnswer, string To, string Containing)
{
    public string? From { get; init; }

    public string? After { get; init; }

    public int Skip { get; init; }

    public TimeSpan? Delay { get; init; }

    public string? Victim { get; init; }

    /// <summary>The first problem of this script alone; null: there is none.</summary>
    public string? Problem => this switch
    {
        _ when string.IsNullOrWhiteSpace(To) => "A scripted fault must name the receiver of its request.",
        _ when string.IsNullOrWhiteSpace(Containing) => "A scripted fault must name some words of its request.",
        { Effect: ScriptEffect.Delay, Delay: not { Ticks: > 0 and <= TimeSpan.TicksPerHour } } =>
            $"The delay of a scripted fault must be positive and at most an hour, but is {Delay}.",
        { Effect: ScriptEffect.Crash, Victim: null or "" } => "A scripted crash must name its victim.",
        _ => null,
    };

    /// <summary>The first problem of this script in a system; null: there is none.</summary>
    public string? ProblemIn(ProgramOptions system)
    {
        string[] servers = [.. system.Servers.SelectMany(service => service.Hosts.Prepend(service.Name)).Distinct()];
        string[] senders = system.Client is null ? servers : [.. servers, "client"];
        return Problem ?? Check(To, "receiver", [.. senders, .. system.Apis.Select(api => api.Host)])
            ?? Check(From, "sender", senders) ?? Check(Victim, "victim", servers);

        string? Check(string? name, string role, string[] names) => name is null || names.Contains(name)
            ? null
            : $"'{name}' cannot be the {role} of {this}. Use one of {string.Join(", ", names)}.";
    }

    public override string ToString()
    {
        var start = Effect switch
        {
            ScriptEffect.Lose => "Lose{0}(",
            ScriptEffect.Delay => string.Create(
                CultureInfo.InvariantCulture, $"Delay{{0}}(TimeSpan.FromSeconds({Delay?.TotalSeconds}), "),
            ScriptEffect.Crash => $"CrashAt{{0}}({Literal(Victim)}, ",
        };
        return $"{nameof(ScriptedFault)}.{start.Replace("{0}", HitsAnswer ? "Answer" : "Request")}"
            + $"to: {Literal(To)}, containing: {Literal(Containing)})"
            + (From is null ? "" : $".From({Literal(From)})")
            + (After is null ? "" : $".After({Literal(After)})")
            + (Skip == 0 ? "" : $".Skip({Skip})");
    }

    private static string Literal(string? text) =>
        $"\"{JsonEncodedText.Encode(text ?? "", JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";
}

/// <summary>The effect of a <see cref="FaultScript"/>.</summary>
internal enum ScriptEffect
{
    Lose,
    Delay,
    Crash,
}
