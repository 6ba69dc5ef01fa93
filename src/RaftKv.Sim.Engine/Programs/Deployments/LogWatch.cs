using System.Data.Common;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Finds the <see cref="Symptoms"/> of background work, which has no response. Only a schema error that the program
/// logs is certain: a program may expect one, and fall back on another statement.
/// </summary>
internal sealed class LogWatch(Symptoms symptoms)
{
    /// <summary>If the error belongs to a request, that request fails meanwhile, with a better message.</summary>
    private static readonly TimeSpan _verdictDelay = TimeSpan.FromMilliseconds(100);

    private static readonly string[] _schemaStates =
    [
        "23502", // not_null_violation
        "3F000", // invalid_schema_name
        "42703", // undefined_column
        "42704", // undefined_object
        "42804", // datatype_mismatch
        "42883", // undefined_function
        "428C9", // generated_always
        "42P01", // undefined_table
        "42P10", // invalid_column_reference
    ];

    private readonly Dictionary<ProgramProcess, DbException> _unlogged = [];
    private readonly OrderedDictionary<(ProgramHost Host, string Service, bool IsJudged), LoggedErrors> _logs = [];

    public void Thrown(ProgramProcess process, Exception exception)
    {
        if (exception is not DbException error || !_schemaStates.Contains(error.SqlState)
            || symptoms.WatchedServiceOf(process) is not { } service)
            return;
        symptoms.Note(KindOf(service, error), process.Host, $"a statement threw {Describe(error)}");
        // A starting program may try a table to see whether it must migrate.
        if (symptoms.AreJudged && Readiness.HasStarted(process))
            _unlogged[process] = error;
    }

    public void Logged(ProgramProcess process, string line)
    {
        if (symptoms.WatchedServiceOf(process) is not { } service)
            return;
        var source = (process.Host, service, symptoms.AreJudged);
        if (!_logs.TryGetValue(source, out var log))
            _logs[source] = log = new LoggedErrors();
        log.Read(line, process.Scheduler.NowTicks);

        if (!_unlogged.TryGetValue(process, out var error) || !LogLine.HasCode(line, error.SqlState!))
            return;
        _unlogged.Remove(process);
        var kind = KindOf(service, error);
        var text = $"the program logged {Describe(error)}";
        process.Host.World.After(_verdictDelay, () => symptoms.Fail(kind, process.Host, text, error));
    }

    /// <summary>Turns the logged errors into notes, at the end of the seed.</summary>
    public void Complete()
    {
        foreach (var ((host, service, isJudged), log) in _logs)
        {
            foreach (var error in log.All())
            {
                var kind = $"{service} logs {LogLine.WithoutNumbers(error.Text)}";
                if (isJudged)
                    symptoms.Note(kind, host, $"the program logged {error.Text}");
                else
                    symptoms.Record(kind);
            }
        }
    }

    private static string KindOf(string service, DbException error) =>
        $"{service} {error.SqlState} {LogLine.WithoutNumbers(Describe(error))}";

    private static string Describe(DbException error) =>
        OneLine.Of($"{error.GetType().Name}: {error.Message.Split('\n')[0]}");
}
