using System.Globalization;
using RaftKv.Scenarios.Cluster.Mit;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Scenarios;

/// <summary>Clients that append to one key. Each append must be there once, in the order of its client.</summary>
internal sealed class Appends
{
    private const string Key = "appended";

    private readonly KvLab _lab;
    private readonly int _each;
    private readonly KvClient[] _clients;
    private readonly KvJob[] _jobs;

    public Appends(KvLab lab, int clients, int each)
    {
        (_lab, _each) = (lab, each);
        _clients = [.. Enumerable.Range(0, clients).Select(_ => lab.NewClient())];
        _jobs = [.. _clients.Select(Begin)];
    }

    /// <summary>The number of answered appends.</summary>
    public int Count { get; private set; }

    /// <summary>Waits for all answers, and checks the value of the key.</summary>
    public void AwaitOnceEach(TimeSpan limit)
    {
        _lab.Await("the appends", () => _jobs.All(job => job.IsDone), limit);
        var value = _lab.Get(_lab.NewClient(), Key)!;
        var found = value.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        foreach (var client in _clients)
        {
            var mine = found.Where(text => text.StartsWith($"{client.Number}.", StringComparison.Ordinal));
            Assert.Equal(Enumerable.Range(0, _each).Select(n => Text(client, n).TrimEnd()), mine);
        }
    }

    private static string Text(KvClient client, int n) =>
        string.Create(CultureInfo.InvariantCulture, $"{client.Number}.{n} ");

    private KvJob Begin(KvClient client) => client.Begin(async () =>
    {
        for (var n = 0; n < _each; n++)
        {
            await client.Clerk.AppendAsync(Key, Text(client, n));
            Count++;
        }
    });
}
