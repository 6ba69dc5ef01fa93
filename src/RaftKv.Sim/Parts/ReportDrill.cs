using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using static RaftKv.Sim.Parts.Rig;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Gives events at any rate to the parts that limit what an operator sees. A seed is too short for their limits. Each
/// event must be shown or counted.
/// </summary>
internal sealed class ReportDrill(Rig rig)
{
    private const int Events = 25;

    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(10);

    public async Task RunAsync()
    {
        await WarnAsync();
        await AuditAsync();
        await RefuseServersAsync();
        await CheckHealthAsync();
        ExpireCertificate();
        TakeTurns();
    }

    /// <summary>The text of all lines since the last call.</summary>
    private string TakeLog()
    {
        var text = string.Join('\n', rig.Lines);
        rig.Lines.Clear();
        return text;
    }

    private async Task WarnAsync()
    {
        var warnings = new ThrottledWarnings(rig.Platform.Logging.CreateLogger("drill"), rig.Platform.Time, "Closed");
        var due = rig.Now;
        var skipped = 0;
        for (var events = 0; events < Events; events++)
        {
            warnings.Add("n2", "why");
            var isDue = rig.Now >= due;
            var more = skipped == 0 ? "" : $"; {skipped} more since the last warning";
            rig.Equal("a warning", TakeLog(), isDue ? $"Closed n2: why{more}" : "");
            skipped = isDue ? 0 : skipped + 1;
            due = isDue ? rig.Now + _pause : due;
            await rig.SleepAsync(_pause * rig.Any(0, 0.5, 1));
        }
    }

    private async Task AuditAsync()
    {
        var audit = new AuditLog(rig.Platform);
        var areDenied = rig.OneIn(2);
        var refusal = new KvReply(KvStatus.Rejected, "why");
        await rig.SleepAsync(AuditLog.Interval * 3);
        var allowed = AuditLog.Burst;
        var skipped = 0L;
        for (var bursts = 0; bursts < 3; bursts++)
        {
            var surplus = rig.Below(3);
            for (var calls = 0; calls < allowed + surplus; calls++)
                audit.Add("who", "what", refusal, areDenied);
            rig.Equal("the count of skipped calls", rig.Lines[0]["Count"], skipped > 0 ? skipped : null);
            rig.Equal("the number of audited calls", rig.Lines.Count, allowed + Math.Sign(skipped));
            rig.Lines.Clear();
            audit.Add("who", "what", refusal, !areDenied);
            audit.Add("who", "what", new KvReply(KvStatus.Ok), areDenied);
            rig.Equal("the audit of other calls", TakeLog(), "who: what: Rejected why\nwho: what: Ok ");
            skipped = surplus;
            allowed = 1 + rig.Below(3);
            await rig.SleepAsync(AuditLog.Interval * allowed);
        }
    }

    private async Task RefuseServersAsync()
    {
        var refused = new RefusedServers(rig.Platform.Time);
        var model = new OrderedDictionary<NodeId, (RefusedServer Server, TimeSpan At)>();
        for (var events = 0; events < Events; events++)
        {
            var server = new RefusedServer(new NodeId(1 + rig.Below(12)), rig.Any("a", "b"), "why");
            if (rig.OneIn(4))
            {
                refused.Forget(server.Id, server.Address);
                if (model.GetValueOrDefault(server.Id).Server == server)
                    model.Remove(server.Id);
            }
            else
            {
                refused.Add(server);
                if (model.Count < 8 || model.ContainsKey(server.Id))
                    model[server.Id] = (server, rig.Now);
            }

            await rig.SleepAsync(rig.OneIn(5) ? _pause : TimeSpan.Zero);
            foreach (var old in model.Values.Where(each => rig.Now - each.At > _pause * 3).ToList())
                model.Remove(old.Server.Id);
            rig.Require(refused.Latest.SequenceEqual(model.Values.Select(each => each.Server)), "refusals are lost");
        }
    }

    /// <summary>Callers share one check, and its result for a second, unless it came late.</summary>
    private async Task CheckHealthAsync()
    {
        var runs = 0;
        var began = rig.Now - HealthCheck.Timeout;
        var duration = TimeSpan.Zero;
        var check = new HealthCheck(rig.Platform.Time, "it hangs", async () =>
        {
            began = rig.Now;
            duration = Ms(rig.Any(0, 300, 2150));
            runs++;
            await rig.SleepAsync(duration);
            return $"result {runs}";
        });
        for (var events = 0; events < Events; events++)
        {
            var isDue = rig.Now - began >= HealthCheck.Timeout && rig.Now - began > duration;
            var expectedRuns = runs + (isDue ? 1 : 0);
            var asked = rig.Now;
            var result = await check.RunAsync();
            rig.Equal("the number of health checks", runs, expectedRuns);
            rig.Equal(
                "the wait for one", rig.Now - asked, isDue ? Shorter(duration, HealthCheck.Timeout) : TimeSpan.Zero);
            var overdue = HealthCheck.For("it hangs", rig.Now - began);
            rig.Equal("its result", result, duration > HealthCheck.Timeout ? overdue : $"result {runs}");
            await rig.SleepAsync(Ms(rig.Any(0, 500, 700)));
        }
    }

    private void ExpireCertificate()
    {
        var now = rig.Platform.Time.GetUtcNow();
        var hours = (24 * rig.Any(0, 0, 7, 30)) + rig.Any(-1, 0, 1);
        var expiry = new CertificateExpiry("node.crt", now.AddHours(hours));
        rig.Equal($"the fault {hours} h before an expiry", expiry.Fault(now) is not null, hours < 0);
        rig.Equal($"the warning {hours} h before it", expiry.Warning(now) is not null, hours is >= 0 and <= 30 * 24);
        if (expiry.Warning(now) is { } warning)
            rig.Says("the warning", warning, $"within {(hours / 24) + 1} d");
    }

    /// <summary>A turn may take a tenth of the heartbeat interval, which is 10 ms here.</summary>
    private void TakeTurns()
    {
        var clock = rig.Host.Time;
        var collected = TimeSpan.Zero;
        var options = new RaftOptions { Id = new NodeId(1), HeartbeatInterval = Ms(100) };
        var platform = rig.Platform with { CollectorPauses = () => collected };
        var watch = new TurnWatch(platform, options, platform.Logging.CreateLogger("drill"));
        var due = clock.GetUtcNow() + _pause;
        int? skipped = null;
        for (var events = 0; events < Events; events++)
        {
            clock.Skip(_pause * rig.Any(0, 0.3, 1));
            int[] parts = [rig.Below(9), rig.Below(9), rig.Below(9)];
            var pause = rig.Any(0, rig.Below(9));
            watch.Begin();
            collected += Ms(pause);
            foreach (var (entry, milliseconds) in parts.Index())
            {
                clock.Skip(Ms(milliseconds));
                watch.Measure(TurnWork.Entry, entry, bytes: 7);
            }

            watch.End();
            rig.Equal("whether a turn must end", watch.IsLong, parts.Sum() > 5);
            var isReported = parts.Sum() > 10 && clock.GetUtcNow() >= due;
            var cause = 2 * pause > parts.Max()
                ? $"{pause} ms were spent on garbage collection, during"
                : $"{parts.Max()} ms were spent on";
            var more = skipped > 0 ? $"; {skipped} more long turns since the last message" : "";
            var report =
                $"n1 was busy for {parts.Sum()} ms: {cause} applying entry {parts.IndexOf(parts.Max())} of 7 bytes";
            rig.Equal("the report of a turn", TakeLog(), isReported ? report + more : "");
            skipped = isReported ? 0 : skipped + (parts.Sum() > 10 ? 1 : 0);
            due = isReported ? clock.GetUtcNow() + _pause : due;
        }
    }
}
