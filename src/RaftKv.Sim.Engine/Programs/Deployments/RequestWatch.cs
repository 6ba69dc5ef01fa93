using System.Data.Common;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Finds the <see cref="Symptoms"/> in responses: exceptions and error statuses.</summary>
internal sealed class RequestWatch(
    Symptoms symptoms, IReadOnlyList<Deployment> deployments, IReadOnlyList<PostgresHost> databases)
{
    /// <summary>A rarer status may be missing from all control runs by chance.</summary>
    private const int LeastRepetitions = 3;

    private const int LeastRaces = 5;

    /// <summary>One race can cause a burst of errors, because its loser retries.</summary>
    private static readonly TimeSpan _longestRace = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, (int Count, long FirstTicks)> _series = [];
    private readonly HashSet<(ProgramProcess Process, string Route)> _warm = [];

    public void Judge(ServedRequest request)
    {
        if (symptoms.WatchedServiceOf(request.Process) is not { } service)
            return;
        if (request.IsServed)
            _warm.Add((request.Process, request.Route));
        if (request is { Exception: not null } or { Status: 500 } && !MayBeCausedByStop(request.Exception))
        {
            var cause = request.Exception?.GetBaseException();
            var kind = $"{service} {request.Route} {cause?.GetType()} {(cause as DbException)?.SqlState}";
            symptoms.Fail(kind, request.Process.Host, request.Outcome, request.Exception);
        }
        else if (request is { Status: >= 400 and not ServedRequest.Abandoned, IsProbe: false })
        {
            JudgeStatus(request, service);
        }
    }

    /// <summary>Correct clients get these when they race with each other, or with their own retries.</summary>
    private static bool IsOfRace(int status) => status is 404 or 408 or 409 or 410 or 412 or 423 or 425 or 429;

    private static bool IsUnavailable(int status) => status is 502 or 503 or 504;

    private void JudgeStatus(ServedRequest request, string service)
    {
        var kind = $"{service} {request.Route} status {request.Status}";
        // The 503 of a warm-up in a control run must not excuse the 503 of a copy that has served before.
        symptoms.Record(kind);
        if (IsUnavailable(request.Status) && _warm.Contains((request.Process, request.Route)))
            kind += " when warm";
        symptoms.Note(kind, request.Process.Host, request.Outcome);
        if (!symptoms.AreJudged || IsDoubtful(request, service))
            return;

        var now = request.Process.Scheduler.NowTicks;
        var (count, firstTicks) = _series.GetValueOrDefault(kind, (0, now));
        _series[kind] = (++count, firstTicks);
        if (IsOutage(request.Status, count, new TimeSpan(now - firstTicks)))
        {
            var text = $"{request.Outcome}, like {count - 1} requests before it since {Seconds.Moment(firstTicks)}";
            symptoms.Fail(kind, request.Process.Host, text);
        }
    }

    private bool IsOutage(int status, int count, TimeSpan length)
    {
        var isPlanned = length <= symptoms.AllowedPause;
        return IsOfRace(status)
            ? count >= LeastRaces && length > _longestRace && !isPlanned
            : count >= LeastRepetitions && !(IsUnavailable(status) && isPlanned);
    }

    /// <summary>A restart or a short lock may explain these. The <see cref="WaitWatch"/> limits their length.</summary>
    private bool IsDoubtful(ServedRequest request, string service) =>
        request is { Exception: not null } or { Status: 500 }
        || (IsUnavailable(request.Status) && deployments.Any(each => each.IsReplacing && each.Service.Name != service))
        || (IsOfRace(request.Status) && databases.Any(database => database.Waiters.Any()));

    /// <summary>A stop breaks the requests of other processes that call the stopped one.</summary>
    private bool MayBeCausedByStop(Exception? exception) => exception switch
    {
        // These may also come from data in another format, so they have an excuse only while a copy is away.
        null or EndOfStreamException => deployments.Any(each => each.IsReplacing),
        _ => Outages.Explain(exception),
    };
}
