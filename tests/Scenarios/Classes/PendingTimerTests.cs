using System.Text;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>The arguments of timers are checked and converted like other state, and stop no server.</summary>
public sealed class PendingTimerTests
{
    private static readonly TimeSpan _hour = TimeSpan.FromHours(1);

    [Fact]
    public void A_null_is_refused_from_the_entry_that_records_the_rule() => ClassLab.Run<First>(
        async lab =>
        {
            var office = lab.Client<First>();
            await office.CallAsync(o => o.Greet(new Guest(null!), DueIn(lab, _hour)));
            await office.CallAsync(o => o.Greet(new Guest(null!), DueIn(lab, _hour)));
            lab.Format = RecordedFormat.OfCheckedRecords;
            await lab.DeployAsync<First>(1, 2, 3);

            var failure = await Assert.ThrowsAsync<MethodFailedException>(
                () => office.CallAsync(o => o.Greet(new Guest(null!), DueIn(lab, _hour))));
            Assert.Equal(nameof(ArgumentException), failure.ExceptionType);

            // Each server replays entries under both rules.
            await lab.DeployAsync<First>(1, 2, 3);
            await lab.Rig.SleepAsync(_hour);
            Assert.Equal(["welcome ", "welcome "], await office.CallAsync(o => o.Sent()));
            Assert.NotEqual(0, lab.Logged("'Welcome' of First has run, although its argument name is null"));
            Assert.Empty(lab.Faults);
        },
        lab => lab.Format = RecordedFormat.First);

    /// <summary>Its log sets a timer with null, and ends with the entry at which that release has stopped.</summary>
    [Fact]
    public void A_server_that_release_0_4_0_has_left_with_unreadable_timers_starts_again() => Rig.Run(async rig =>
    {
        ReleasedData.Unpack("19f6340-timers").CopyTo("data/", ((SimStorage)rig.Host.Storage).Volume);
        var options = new KvServerOptions
        {
            ClusterId = RaftKvClient.DefaultClusterId,
            Address = rig.Host.Name,
            Replica = new() { Raft = new() { Id = new(1) }, FirstStart = FirstStart.Refused },
            KeyValue = new() { Class = ReplicatedClass.ForServer(typeof(WithoutFax)) },
        };
        using var server = await KvServer.StartAsync(options, rig.Platform);
        await rig.UntilAsync(() => server.StateMachine.State.Format.ChecksTimers, Rig.Ms(5000));
        var hosted = server.StateMachine.State.Class;
        Assert.Equal(["Mail", "welcome "], ((WithoutFax)((ClassInstance)hosted.Object.Instance).Value).Sent());
        Assert.Null(hosted.Comparison.Difference);
        Assert.Contains(
            "timer 1 for the method 'Deliver' of WithoutFax is dropped, because Channel has no member Fax in version 2",
            rig.Lines.Select(line => $"{line}"));
    });

    [Fact]
    public void Code_that_cannot_read_a_pending_timer_does_not_start() => ClassLab.Run<First>(
        async lab =>
        {
            await lab.Client<First>().CallAsync(o => o.Send(First.Channel.Fax, DueIn(lab, _hour)));
            lab.Server(1).Replica.Snapshots.TakeNow();
            await lab.RestAsync();
            var refusal = await Assert.ThrowsAsync<IOException>(() => lab.DeployAsync<WithoutFax>(1));
            Assert.Contains(
                "timer 1 for WithoutFax.Deliver cannot be read: Channel has no member Fax", refusal.Message,
                StringComparison.Ordinal);
        },
        lab => lab.HasOldSchema = true);

    [Fact]
    public void A_server_whose_own_code_lacks_a_member_stops_instead_of_dropping_the_timer()
    {
        var first = ReplicatedClass.ForServer(typeof(First));
        var instance = first.Create();
        instance.Run(first.Find("Send")!.Encode([First.Channel.Fax, DateTimeOffset.UnixEpoch], first.Rules));
        var newer = ReplicatedClass.ForServer(typeof(WithoutFax)).Load(instance.Save(), first.WithCases);
        Assert.Throws<InvalidOperationException>(() => newer.Run(LeaderCalls.Timers));
    }

    [Fact]
    public void A_version_waits_while_it_would_lose_an_argument() => ClassLab.Run<Wide>(async lab =>
    {
        await lab.Client<Wide>().CallAsync(w => w.Plan(1, 1, DueIn(lab, _hour)));
        await lab.DeployAsync<Narrow>(1, 2, 3);
        Assert.Equal([1, 1, 1], lab.Versions);
        var status = await lab.Clerk.GetStatusAsync(lab.Cluster.AddressOf(lab.Cluster.Leader.Replica.Raft.Id.Value));
        var warning = Assert.Single(status.Warnings);
        Assert.Contains("timer 1 for Narrow.Visit would be lost", warning, StringComparison.Ordinal);
        Assert.Equal(0, await lab.Client<Narrow>().CallAsync(n => n.Visits()));
        await lab.Rig.SleepAsync(_hour);
        Assert.Equal([2, 2, 2], lab.Versions);
        Assert.Equal(2, await lab.Client<Narrow>().CallAsync(n => n.Visits()));
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void A_version_converts_arguments_so_that_later_code_need_not_know_the_old_ones() => ClassLab.Run<Wide>(
        async lab =>
        {
            await lab.Client<Wide>().CallAsync(w => w.Plan(1, 2, DueIn(lab, _hour)));
            await lab.DeployAsync<Narrow>(1, 2, 3);
            var timer = lab.Server(1).StateMachine.State.Class.Object.NextTimer!;
            Assert.Equal(
                ["""[{"Room":1},{"Room":2}]""", "1"],
                StoredCalls.ArgumentsOf(timer.Call).Select(argument => Encoding.UTF8.GetString(argument.Span)));
            await lab.Rig.SleepAsync(_hour);
            Assert.Equal(2, await lab.Client<Narrow>().CallAsync(n => n.Visits()));
            Assert.Empty(lab.Faults);
        });

    [Fact]
    public void The_log_names_the_method_of_a_timer_that_refuses_or_throws() => ClassLab.Run<First>(async lab =>
    {
        foreach (var name in (string[])["refused", "broken"])
            await lab.Client<First>().CallAsync(o => o.Greet(new Guest(name), DueIn(lab, TimeSpan.Zero)));
        await lab.RestAsync();
        Assert.Equal(3, lab.Logged(@"'Welcome' of First has refused its call: 'nobody\x0ais there'"));
        Assert.Equal(3, lab.Logged("the method 'Welcome' of First has thrown"));
    });

    private static DateTimeOffset DueIn(ClassLab lab, TimeSpan time) => lab.Rig.Host.Time.GetUtcNow() + time;

    private sealed record Guest(string Name);

    private abstract class Office
    {
        protected List<string> Letters { get; } = [];

        public long Greet(Guest guest, DateTimeOffset due) => Replicated.CallAt(due, () => Welcome(guest.Name));

        [Timer]
        public void Welcome(string name) => Letters.Add(name switch
        {
            "refused" => throw new CommandRefusedException("nobody\nis there"),
            "broken" => throw new InvalidOperationException(),
            _ => $"welcome {name}",
        });

        [Query]
        public string[] Sent() => [.. Letters];
    }

    [ClassVersion(1)]
    private sealed class First : Office
    {
        public enum Channel
        {
            Mail,
            Fax,
        }

        public long Send(Channel channel, DateTimeOffset due) => Replicated.CallAt(due, () => Deliver(channel));

        [Timer]
        public void Deliver(Channel channel) => Letters.Add($"{channel}");
    }

    [ClassVersion(2)]
    private sealed class WithoutFax : Office
    {
        [Removed("Fax")]
        public enum Channel
        {
            Mail,
        }

        public long Send(Channel channel, DateTimeOffset due) => Replicated.CallAt(due, () => Deliver(channel));

        [Timer]
        public void Deliver(Channel channel) => Letters.Add($"{channel}");
    }

    [ClassVersion(1)]
    private sealed class Wide
    {
        private int _visits;

        public long Plan(int first, int second, DateTimeOffset due)
        {
            HashSet<Place> places = [new(first) { Floor = 1 }, new(second) { Floor = 2 }];
            return Replicated.CallAt(due, () => Visit(places));
        }

        [Timer]
        public void Visit(HashSet<Place> places) => _visits += places.Count;

        public sealed record Place(int Room)
        {
            public int Floor { get; init; }
        }
    }

    /// <summary>Without their floors, two places may become equal.</summary>
    [ClassVersion(2)]
    private sealed class Narrow
    {
        private int _visits;

        public long Plan(int first, int second, DateTimeOffset due)
        {
            HashSet<Place> places = [new(first) { Floor = 1 }, new(second) { Floor = 2 }];
            return Replicated.CallAt(due, () => Visit(places, 1));
        }

        [Timer]
        public void Visit(HashSet<Place> places, int times = 1) => _visits += places.Count * times;

        [Query]
        public int Visits() => _visits;

        [Removed(nameof(Floor))]
        public sealed record Place(int Room)
        {
            public int Floor { get; init; }
        }
    }
}
