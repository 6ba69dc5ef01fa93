using System.Collections.Concurrent;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Rigs;
using RaftKv.SystemTests.Documents;
using RaftKv.SystemTests.Node;
using Samples;
using Xunit;

namespace RaftKv.SystemTests.StateMachines;

/// <summary>The booking sample as real processes, with the operator's commands of <c>raftkv</c>.</summary>
[Collection(nameof(RealProcesses))]
public sealed class BookingProcessTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _firstPort = LoopbackPorts.First(5);
    private readonly Dictionary<int, ProgramProcess> _servers = [];

    public void Dispose()
    {
        foreach (var server in _servers.Values)
            server.Dispose();
        _directory.Dispose();
    }

    [UnixFact]
    public async Task The_service_survives_its_leader_grows_and_is_restored_from_a_backup()
    {
        int[] founders = [1, 2, 3];
        foreach (var id in founders)
            Start(id, founders, "Init");
        await using var clerk = Connect(founders);
        var bookings = new ReplicatedClient<Bookings>(clerk);
        var sold = new ConcurrentBag<Ticket>();
        var seats = 0;
        var lastSeat = int.MaxValue;
        var load = Task.WhenAll(Enumerable.Range(0, 16).Select(_ => Task.Run(BookAsync)));
        await Eventually.HoldsAsync("seats are sold", () => sold.Count > 300 || load.IsCompleted);
        var leader = (await clerk.GetMembersAsync()).Leader.Value;
        _servers[leader].Kill();
        Volatile.Write(ref lastSeat, Volatile.Read(ref seats) + 300);
        await load;

        // A doubled command would have been refused, and a lost one would leave its number to another.
        Ticket[] expected = [.. sold.OrderBy(ticket => ticket.Seat)];
        Assert.Equal(expected, await bookings.CallAsync(b => b.Tickets()));
        Assert.Equal(expected.Length, expected.DistinctBy(ticket => ticket.Number).Count());

        _servers[leader].Dispose();
        Start(leader, founders, "Serve");
        Start(4, [4], "Join");
        await _servers[4].PrintsAsync("serves Bookings");
        string[] cluster = ["--endpoints", string.Join(',', founders.Select(Address)), "--timeout", "180"];
        await RunAsync(["client", .. cluster, "member", "add", "4", Address(4)]);
        await Eventually.HoldsAsync("the new member leads", async () =>
        {
            using var transfer = new ProgramProcess(["client", .. cluster, "transfer", "4"]);
            return await transfer.ExitCodeAsync() == 0;
        });
        Assert.Equal(expected, await bookings.CallAsync(b => b.Tickets()));
        using (var status = new ProgramProcess(["client", .. cluster, "status"]))
            await status.PrintsAsync(Address(4));

        var backup = _directory.File("bookings.backup");
        await RunAsync(["snapshot", "save", backup, .. cluster]);
        Assert.Matches(
            $"(?s)content +a replicated class.*Bookings after {expected.Length} commands, [0-9]+ bytes, version 1",
            await RunAsync(["snapshot", "verify", backup]));
        await RunAsync(
            ["snapshot", "restore", backup, "--id", "5", "--member", $"5={Address(5)}", "--data-directory", Data(5)]);
        Assert.Equal(0, await _servers[4].EndAsync());
        Start(5, [5], "Serve");
        await using var restored = Connect([5]);
        var again = new ReplicatedClient<Bookings>(restored);
        Assert.Equal(expected, await again.CallAsync(b => b.Tickets()));
        Assert.Equal(expected.Length + 1, (await again.CallAsync(b => b.Book(0, "late"))).Number);

        async Task BookAsync()
        {
            while (Interlocked.Increment(ref seats) is var seat && seat <= Volatile.Read(ref lastSeat))
                sold.Add(await bookings.CallAsync(b => b.Book(seat, "guest")));
        }
    }

    private static async Task<string> RunAsync(string[] arguments)
    {
        using var command = new ProgramProcess(arguments);
        Assert.True(await command.ExitCodeAsync() == 0, command.Output);
        return command.Output;
    }

    private string Address(int id) => $"127.0.0.1:{_firstPort + id - 1}";

    private string Data(int id) => _directory.File($"data{id}");

    private Clerk Connect(int[] ids) => RaftKvClient.Connect(
        RaftKvClient.Options(string.Join(',', ids.Select(Address))) with
        {
            OperationTimeout = TimeSpan.FromMinutes(3),
        });

    private void Start(int id, int[] members, string start) => _servers[id] = new ProgramProcess(
        ["dotnet", SampleRunTests.ProgramOf("samples/Booking/BookingService")],
        [
            "--urls=http://127.0.0.1:0", $"--contentRoot={_directory.Path}", $"--Bookings:Id={id}",
            $"--Bookings:Start={start}", $"--Bookings:DataDirectory={Data(id)}", "--Bookings:ElectionTimeoutMs=1000",
            "--Bookings:SnapshotEveryEntries=100",
            .. members.Select(member => $"--Bookings:Members:{member}={Address(member)}"),
        ]);
}
