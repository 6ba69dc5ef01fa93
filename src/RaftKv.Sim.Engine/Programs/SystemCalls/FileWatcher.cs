using System.Runtime.InteropServices;
using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>An <c>inotify</c> descriptor: it reports the changes in some folders of the simulated disk.</summary>
internal sealed class FileWatcher(ProgramProcess process)
{
    public const uint Modified = 0x2;
    public const uint MovedFrom = 0x40;
    public const uint MovedTo = 0x80;
    public const uint Created = 0x100;
    public const uint Deleted = 0x200;
    public const uint OfFolder = 0x4000_0000;

    private const uint Ended = 0x8000;
    private const uint AddsKinds = 0x2000_0000;

    private readonly OrderedDictionary<string, (int Number, uint Kinds)> _folders = [];
    private readonly Queue<byte[]> _events = [];
    private int _watches;
    private int _moves;
    private Waiter? _reader;

    /// <returns>The number of the folder in the events.</returns>
    public int Watch(string folder, uint kinds)
    {
        var number = _folders.TryGetValue(folder, out var known) ? known.Number : ++_watches;
        _folders[folder] = (number, (kinds & AddsKinds) != 0 ? kinds | known.Kinds : kinds);
        return number;
    }

    public void Forget(int number)
    {
        if (_folders.FirstOrDefault(folder => folder.Value.Number == number).Key is not { } name)
            return;
        _folders.Remove(name);
        Add(number, Ended, 0, "");
    }

    /// <summary>Reports a change of a file or folder, if its own folder is watched.</summary>
    public void Notice(string name, uint kind)
    {
        // The two halves of a move have the same number.
        _moves += (kind & MovedFrom) != 0 ? 1 : 0;
        if (_folders.TryGetValue(Path.GetDirectoryName(name) ?? "/", out var watch)
            && (watch.Kinds & kind & ~OfFolder) != 0)
            Add(watch.Number, kind, (kind & (MovedFrom | MovedTo)) != 0 ? _moves : 0, Path.GetFileName(name));
    }

    /// <summary>Waits for events, and takes as many as fit.</summary>
    public int Read(Span<byte> buffer)
    {
        while (_events.Count == 0)
            (_reader = new Waiter(process)).Wait(-1);
        var length = 0;
        for (; _events.TryPeek(out var next) && next.Length <= buffer.Length - length; length += next.Length)
            _events.Dequeue().CopyTo(buffer[length..]);
        return length;
    }

    private void Add(int number, uint kind, int move, string name)
    {
        var text = Encoding.UTF8.GetBytes(name);
        var room = text.Length == 0 ? 0 : (text.Length + 16) / 16 * 16;
        int[] head = [number, (int)kind, move, room];
        _events.Enqueue([.. MemoryMarshal.AsBytes(head.AsSpan()), .. text, .. new byte[room - text.Length]]);
        _reader?.Wake();
    }
}
