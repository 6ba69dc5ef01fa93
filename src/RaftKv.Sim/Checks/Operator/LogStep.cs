using System.Text;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// A command of a log, or a restart from a backup, with all that came before it. The steps lead back to the first
/// cluster. So they yield the state that a backup must have, without the code that writes and reads snapshots.
/// </summary>
/// <param name="before">The step before; null: the empty store.</param>
/// <param name="entry">The entry. A restart has none.</param>
/// <param name="bump">How far a restart moves the revision; null: its first leader does.</param>
internal sealed class LogStep(LogStep? before, LogEntry? entry, long? bump = 0)
{
    private readonly LogStep? _before = before;
    private readonly LogEntry? _entry = entry;
    private readonly long? _bump = bump;

    /// <summary>Code that can run the calls of a class up to this step.</summary>
    public IHostedClass? Class { get; init; } = before?.Class;

    /// <summary>Makes the store as it is after a step.</summary>
    /// <param name="last">The step.</param>
    /// <param name="sizes">The sizes of the seed. The results of some commands depend on them.</param>
    /// <param name="applied">Gets each command with its result.</param>
    /// <param name="bumped">Gets each move of the revision.</param>
    /// <param name="created">Gets the store while it is empty.</param>
    public static KvStateMachine Replay(
        LogStep? last, Sizes sizes, Action<LogIndex, KvCommand, KvResult>? applied = null,
        Action<long?>? bumped = null, Action<KvStateMachine>? created = null)
    {
        var steps = new Stack<LogStep>();
        for (var step = last; step is not null; step = step._before)
            steps.Push(step);
        var store = new KvStateMachine(new KvOptions { Sizes = sizes, Class = last?.Class });
        store.Applied += applied;
        created?.Invoke(store);
        foreach (var step in steps)
        {
            if (step._entry is { Kind: EntryKind.Command } command)
                store.Apply(command.Index, command.Data);
            if (step._entry is null)
                store.BumpRevision(step._bump);
            if (step._bump != 0)
                bumped?.Invoke(step._bump);
        }

        return store;
    }

    /// <summary>Describes all that a restart keeps, one line for each thing.</summary>
    public static string[] Describe(KvStateMachine store)
    {
        var lines = new List<string>();
        for (var range = new KvScan(); store.Query(KvRequest.Scan(range)).Page is { } page;)
        {
            lines.AddRange(page.Items.Select(item =>
                $"key {item.Key.Quoted()} = '{Encoding.UTF8.GetString(item.Value.Span).TrimEnd()}' of "
                + $"{item.Value.Length} bytes, revisions {item.CreateRevision} to {item.ModRevision}, version "
                + $"{item.Version}, lease {item.Lease:x}"));
            if (page.Next is null)
                break;
            range = range with { From = page.Next };
        }

        foreach (var lease in store.Query(KvRequest.ReadLeases()).Leases ?? [])
        {
            var keys = store.Query(KvRequest.ReadLeases(lease.Id) with { IsOfEtcd = true }).Leases![0].Keys;
            lines.Add($"lease {lease.Id:x} with {lease.Remaining} of {lease.Ttl} for [{string.Join(", ", keys)}]");
        }

        lines.Add($"{store.SessionCount} sessions with hash {store.SessionsHash:x}");
        lines.Add($"version {store.State.Class.Version.Number} of a class after {store.State.Class.Commands} commands");
        lines.Add($"the time {store.TimeMs} ms");
        return [.. lines];
    }
}
