using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>Gives the operator's commands directories and answers that a healthy cluster never has.</summary>
internal sealed class ToolDrill(Rig rig)
{
    private readonly LabCluster _lab = new(rig, 3);

    public async Task RunAsync()
    {
        for (var clusters = 0; clusters < 20; clusters++)
            JudgeCluster();
        TellClustersApart();
        await KeepBackupsAsync(_lab.PlatformOf(0).Disk);
        await DeriveLayoutAsync(_lab.PlatformOf(1));
        await DeriveLayoutAsync(_lab.PlatformOf(2));
    }

    /// <summary>Each server has each trouble now and then. <c>client status</c> must name the worst.</summary>
    private void JudgeCluster()
    {
        var members = _lab.Founders;
        var servers = members.Members.Where(member => member.Id.Value == 1 || !rig.OneIn(4)).Select(member =>
            new ServerStatus(
                member.Id, rig.Any(Role.Leader, Role.Follower), new(1), default, new(1), new(1), members, new(1))
            {
                IsStarting = rig.OneIn(10),
                Faults = rig.OneIn(20) ? ["fault"] : [],
                DiskDelay = Rig.Ms(rig.Any(999, 1000)),
                Hashes = [new(new(1), 1), new(new(2), rig.OneIn(6) ? 3UL : 2), new(new(2 + member.Id.Value), 4)],
            }).ToList();
        var failure = new ClerkUnavailableException("down")
        {
            TlsFault = rig.OneIn(2) ? default : rig.Any(Enum.GetValues<TlsFault>()),
        };
        var status = new ClusterStatus();
        status.Add(
            from member in members.Members
            let server = servers.Find(each => each.Id == member.Id)
            select new ServerAnswer(member.Address, server, server is null ? failure : null));

        var leaders = servers.FindAll(server => server.Role == Role.Leader);
        var states = servers.GroupBy(server => server.Hashes[1]).OrderBy(alike => alike.Count()).ToList();
        var hasBadCertificate = servers.Count < 3
            && failure.TlsFault is TlsFault.ExpiredCertificate or TlsFault.RefusedCertificate;
        var expected = leaders switch
        {
            _ when hasBadCertificate || servers.Exists(server => server.Faults.Count > 0) => "health check fails",
            _ when servers.Count(server => !server.IsStarting) < 2 => "No majority",
            _ when states.Count > 1 && servers.Count == 3 => $"Replace {states[0].Single().Id.Name}.|",
            _ when states.Count > 1 => "has other data than node 1.|",
            [] => "no leader",
            [var only] => only.DiskDelay.Seconds > 0 ? "disk is stuck" : "works",
            _ => "both claim to lead",
        };
        rig.Says("the verdict", $"{status.Problem() ?? "works"}|", expected);
    }

    /// <summary>An endpoint may be another name of a member, or belong to another cluster or life.</summary>
    private void TellClustersApart()
    {
        var status = new ClusterStatus();
        var founding = (ulong)rig.Below(3);
        var life = (ulong)rig.Below(3);
        status.Add([AnswerOf(1, founding: 1, life: 1), AnswerOf(2, founding, life)]);
        rig.Same("the members that are still to be asked", status.NotAsked(), [_lab.AddressOf(3)]);
        var expected = founding == 2 ? "Correct the addresses" : life == 2 ? "which life to keep" : "no leader";
        rig.Says("the verdict", status.Problem(), expected);

        ServerAnswer AnswerOf(int id, ulong founding, ulong life)
        {
            var members = new Configuration(_lab.Founders.Members, founding: founding);
            return new($"alias{id}", ServerStatus.Blank(new(id)) with { Configuration = members, Life = life }, null);
        }
    }

    private async Task KeepBackupsAsync(IDisk disk)
    {
        var own = new BackupNames(rig.Any("a", "a/b", "a\n"), rig.Below(2));
        var times = Enumerable.Range(0, 3).Select(days => DateTime.UnixEpoch.AddDays(days)).ToList();
        string[] foreign =
            [new BackupNames("b", 0).At(times[0]), new BackupNames("a", 2).At(times[0]), "a-.backup", "a-x.backup"];
        var names = times.ConvertAll(own.At);
        rig.Require(
            !names[0].AsSpan().ContainsAny('/', '\n'), "the name of a cluster is not escaped in that of a file");
        foreach (var name in names.Concat(foreign))
            (await disk.OpenAsync(name)).Dispose();
        var keep = 1 + rig.Below(3);
        await own.DeleteOldAsync(disk, names[^1], keep);
        var left = await disk.ListAsync();
        rig.Require(
            left.ToHashSet().SetEquals([.. foreign, .. names.TakeLast(keep)]),
            $"these backups stay: {string.Join(' ', left)}");
    }

    /// <summary>Without an intact file for the layout, only the data says whether a store has shards.</summary>
    private async Task DeriveLayoutAsync(NodePlatform platform)
    {
        var shards = rig.Any(1, 2);
        var options = new LabCluster(rig, 1).OptionsOf(1);
        var hasMap = rig.OneIn(2);
        var hasKeys = rig.OneIn(2);
        var hasShard = rig.OneIn(2);
        using (var server = await KvServer.StartAsync(options, platform))
        {
            await using var clerk =
                new Clerk(platform, new ClerkOptions { ClusterId = options.ClusterId, Endpoints = [options.Address] });
            if (hasMap)
                await clerk.PutAsync(
                    ShardMap.Key, new ShardMap(1, [new(1, "n1")], [.. Enumerable.Repeat<int[]>([1], shards)]).Encode());
            if (hasKeys)
                await clerk.PutAsync("k", "v");
            if (hasShard)
                await KvServer.StartAsync(server.Node, new GroupId(shards), options.Replica, new KvOptions());
        }

        await DamageLayoutAsync(platform.Disk);
        var wanted = rig.Any(0, shards);
        var isAmbiguous = hasMap && hasKeys && !hasShard;
        var expected = isAmbiguous ? wanted : hasMap || (hasShard && !hasKeys) ? shards : 0;
        int? found = null;
        var refusal =
            await Rig.FailureOfAsync(async () => found = await StoreLayout.OpenAsync(options, wanted, platform.Disk));
        rig.Equal(
            "the refusal of a layout", refusal?.GetType(), wanted > expected ? typeof(ForeignStorageException) : null);
        rig.Equal("the number of shards", found ?? expected, expected);
        rig.Equal(
            "the stored number", await LayoutFile.ReadAsync(platform.Disk), isAmbiguous && wanted > 0 ? null : found);
    }

    private async Task DamageLayoutAsync(IDisk disk)
    {
        await LayoutFile.WriteAsync(disk, 7);
        using var file = await disk.OpenAsync(LayoutFile.Name);
        var bytes = new byte[file.Length];
        await file.ReadAsync(0, bytes);
        var place = rig.Below(bytes.Length);
        if (rig.OneIn(2))
            file.SetLength(place);
        else
            file.Write(place, new[] { (byte)(bytes[place] ^ 1) });
        await file.FlushAsync();
    }
}
