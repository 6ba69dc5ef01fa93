using System.Globalization;
using RaftKv.Hosting.Disk;

namespace RaftKv.Node.Startup;

/// <summary>
/// The files with the older lines of a log: <c>etcd_001.log</c>, <c>etcd_002.log</c> and so on for <c>etcd.log</c>.
/// Other programs make such names, too. So <c>.etcd.log.archives</c> lists the node's own, and only those are deleted.
/// </summary>
/// <param name="log">The full path of the log.</param>
/// <param name="kept">The number of archives to keep.</param>
internal sealed class LogArchives(string log, int kept)
{
    private readonly string _list = Path.Combine(Path.GetDirectoryName(log)!, $".{Path.GetFileName(log)}.archives");

    /// <summary>The numbers of the archives, oldest first.</summary>
    private List<long> Numbers => field ??= ReadList();

    /// <summary>Moves the lines of the log to a new archive, and deletes the oldest ones.</summary>
    /// <param name="moveLinesTo">Creates the archive at a path that is free.</param>
    public void Add(Action<string> moveLinesTo)
    {
        var next = Numbers.LastOrDefault() + 1;
        while (Path.Exists(PathOf(next)))
            next++;
        moveLinesTo(PathOf(next));
        Numbers.Add(next);
        // The deletions come first, because the list needs space on a disk that may be full.
        while (Numbers.Count > kept)
        {
            File.Delete(PathOf(Numbers[0]));
            Numbers.RemoveAt(0);
        }

        PrivateFiles.Replace(_list, string.Concat(Numbers.Select(number => $"{number}\n")));
    }

    private string PathOf(long number) => string.Create(
        CultureInfo.InvariantCulture, $"{Path.ChangeExtension(log, null)}_{number:000}{Path.GetExtension(log)}");

    private List<long> ReadList()
    {
        List<long> numbers = [];
        foreach (var line in File.Exists(_list) ? File.ReadLines(_list) : [])
        {
            if (int.TryParse(line, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
                numbers.Add(number);
        }

        return numbers;
    }
}
