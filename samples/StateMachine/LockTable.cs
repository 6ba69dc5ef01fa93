using System.Globalization;
using System.Text;
using RaftKv.Consensus;

namespace Samples;

/// <summary>The result of a command of a <see cref="LockTable"/>.</summary>
/// <param name="Done">Whether the command succeeded. It fails if it is malformed, or another has the lock.</param>
/// <param name="Owner">The owner of the lock after the command; null if there is none.</param>
/// <param name="Counter">The counter.</param>
public readonly record struct LockResult(bool Done, string? Owner, long Counter);

/// <summary>
/// An example of a state machine: a counter and a table of locks. The commands are "add 5", "take NAME OWNER" and "give
/// NAME OWNER". A query is the name of a lock, or empty.
/// </summary>
/// <remarks>
/// A repeated take or give does no harm, because it names the owner. A repeated add counts twice. To prevent that, give
/// each command a number, as the sessions of the key-value store do.
/// </remarks>
public sealed class LockTable : IStateMachine<LockResult>
{
    // Sorted, so that equal states write equal snapshots.
    private readonly SortedDictionary<string, string> _owners = new(StringComparer.Ordinal);
    private long _counter;

    public LockResult Apply(LogIndex index, ReadOnlyMemory<byte> command)
    {
        switch (Encoding.UTF8.GetString(command.Span).Split())
        {
            case ["add", var text] when long.TryParse(text, CultureInfo.InvariantCulture, out var amount):
                _counter += amount;
                return new LockResult(true, null, _counter);
            case ["take", var name, var owner]:
                var taken = _owners.TryAdd(name, owner) || _owners[name] == owner;
                return new LockResult(taken, _owners[name], _counter);
            case ["give", var name, var owner]:
                var given = _owners.GetValueOrDefault(name) == owner && _owners.Remove(name);
                return new LockResult(given, _owners.GetValueOrDefault(name), _counter);
            default:
                // The command is in the log already, so an exception would stop every server.
                return new LockResult(false, null, _counter);
        }
    }

    public LockResult Query(ReadOnlyMemory<byte> query) =>
        new(true, _owners.GetValueOrDefault(Encoding.UTF8.GetString(query.Span)), _counter);

    public ISnapshotCut Cut()
    {
        var text = new StringBuilder().Append(CultureInfo.InvariantCulture, $"{_counter}");
        foreach (var (name, owner) in _owners)
            text.Append('\n').Append(name).Append(' ').Append(owner);
        return SmallState.Cut(Encoding.UTF8.GetBytes(text.ToString()));
    }

    public ISnapshotRestore BeginRestore() => SmallState.Restore(snapshot =>
    {
        var lines = Encoding.UTF8.GetString(snapshot.Span).Split('\n');
        _counter = long.Parse(lines[0], CultureInfo.InvariantCulture);
        _owners.Clear();
        foreach (var line in lines[1..])
            _owners.Add(line[..line.IndexOf(' ', StringComparison.Ordinal)],
                line[(line.IndexOf(' ', StringComparison.Ordinal) + 1)..]);
    });
}
