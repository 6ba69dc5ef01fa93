using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.SystemTests.Documents;
using RaftKv.SystemTests.Node;
using Samples;
using Xunit;

namespace RaftKv.SystemTests.Releases;

/// <summary>Real nodes start on the directories and backups that the releases since fdd79b6 wrote.</summary>
public sealed class LaterReleasesNodeTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(3);
    private readonly HttpClient _http = new();

    private string Address => $"127.0.0.1:{_port}";

    private string ClientUrl => $"http://127.0.0.1:{_port + 1}";

    public void Dispose()
    {
        _http.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task The_member_of_etcd_opens_with_its_history_lease_and_user()
    {
        var files = Unpack("fdd79b6-etcd");
        using var node = StartEtcd("http://127.0.0.1:30380");
        await AwaitReadinessAsync(node);

        await AssertEtcdDataAsync(files["expected.txt"], earlierRevision: 402, leaseId: 4660);
        await PostAsync("auth/enable", "{}");
        await PostAsync("auth/authenticate", """{"name":"root","password":"secret"}""");
    }

    [Theory]
    [InlineData("e9dd8e5")]
    [InlineData("19f6340")]
    [InlineData("8a6ae6b")]
    [InlineData("dd800ef")]
    [InlineData("38d721e")]
    [InlineData("52048eb")]
    [InlineData("74d4547")]
    [InlineData("63d0f2d")]
    [InlineData("f30f851")]
    [InlineData("a732600")]
    [InlineData("0eae8c94")]
    public async Task The_member_with_a_log_directory_opens_with_its_users_in_force(string release)
    {
        var files = Unpack($"{release}-etcd");
        using var node = StartEtcd("http://127.0.0.1:30381", "--wal-dir", _directory.File("wal"));
        await AwaitReadinessAsync(node);

        var login = await PostAsync("auth/authenticate", """{"name":"root","password":"secret"}""");
        _http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", (string?)login["token"]);
        await AssertEtcdDataAsync(files["expected.txt"], earlierRevision: 207, leaseId: -4660);
        var lowKey = await PostAsync("kv/range", """{"key":"AHplcm8="}""");
        Assert.Equal("first", Text(lowKey["kvs"]![0]!["value"]));
    }

    /// <summary>The leader was killed while a slow learner received its snapshot.</summary>
    [Fact]
    public async Task The_leader_with_a_spill_opens_with_its_keys_and_deletes_the_spill()
    {
        var files = Unpack("63d0f2d-spill");
        var data = _directory.File("data");
        Directory.Move(_directory.File("m1"), data);
        var spill = Assert.Single(Directory.GetFiles(data, "*.0.tmp"));
        using var node = StartEtcd("http://127.0.0.1:30441");
        await AwaitReadinessAsync(node);

        var all = await PostAsync("kv/range", """{"key":"AQ==","range_end":"AA=="}""");
        var rows =
            from pair in all["kvs"]!.AsArray()
            let value = Text(pair["value"])
            select $"{Text(pair["key"])}\t{string.Concat(value.Distinct())}\t{value.Length}";
        Assert.Equal(ReleasedData.Rows(files["expected.txt"]), rows);
        await Eventually.HoldsAsync("the spill is deleted", () => !File.Exists(spill));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_replicated_class_opens_with_all_its_tickets(bool fromBackup)
    {
        Unpack("e9dd8e5-class");
        if (fromBackup)
        {
            Directory.Delete(_directory.File("data"), recursive: true);
            await RunAsync(["snapshot", "restore", _directory.File("class.backup"), .. NodeFlags()]);
        }

        using var node = new ProgramProcess(
            ["dotnet", SampleRunTests.ProgramOf("samples/Booking/BookingService")],
            [
                "--urls=http://127.0.0.1:0", $"--contentRoot={_directory.Path}", "--Bookings:Id=1",
                $"--Bookings:DataDirectory={_directory.File("data")}", $"--Bookings:Members:1={Address}",
                .. AcceptRuntime("Bookings", "e9dd8e5", fromBackup),
            ]);
        await node.PrintsAsync("serves Bookings");
        await using var clerk = RaftKvClient.Connect(Address);
        var bookings = new ReplicatedClient<Bookings>(clerk);

        var sold = Enumerable.Range(1, 50).Select(number => new Ticket(number, number, $"guest {number}"));
        Assert.Equal(sold, await bookings.CallAsync(b => b.Tickets()));
        Assert.Equal(51, (await bookings.CallAsync(b => b.Book(0, "late"))).Number);
    }

    [Theory]
    [InlineData("19f6340", false)]
    [InlineData("19f6340", true)]
    [InlineData("8a6ae6b", false)]
    [InlineData("8a6ae6b", true)]
    [InlineData("dd800ef", false)]
    [InlineData("dd800ef", true)]
    [InlineData("38d721e", false)]
    [InlineData("38d721e", true)]
    [InlineData("52048eb", false)]
    [InlineData("52048eb", true)]
    [InlineData("74d4547", false)]
    [InlineData("74d4547", true)]
    [InlineData("63d0f2d", false)]
    [InlineData("63d0f2d", true)]
    [InlineData("f30f851", false)]
    [InlineData("f30f851", true)]
    [InlineData("a732600", false)]
    [InlineData("a732600", true)]
    [InlineData("0eae8c94", false)]
    [InlineData("0eae8c94", true)]
    public async Task The_job_queue_opens_with_its_jobs_and_runs_its_overdue_timers(string release, bool fromBackup)
    {
        Unpack($"{release}-class");
        if (fromBackup)
        {
            Directory.Delete(_directory.File("data"), recursive: true);
            await RunAsync(["snapshot", "restore", _directory.File("class.backup"), .. NodeFlags()]);
        }

        using var node = new ProgramProcess(
            ["dotnet", SampleRunTests.ProgramOf("samples/Jobs/JobService")],
            [
                $"--urls={ClientUrl}", $"--contentRoot={_directory.Path}", "--Jobs:Id=1",
                $"--Jobs:DataDirectory={_directory.File("data")}", $"--Jobs:Members:1={Address}",
                .. AcceptRuntime("Jobs", release, fromBackup),
            ]);
        await node.PrintsAsync("Application started");

        const string AllReady = """{"added":50,"ready":40,"running":0,"paused":0,"done":10,"dead":0}""";
        await Eventually.HoldsAsync("the running jobs are ready again", async () =>
        {
            using var counts = await _http.GetAsync(new Uri($"{ClientUrl}/jobs"));
            return await counts.Content.ReadAsStringAsync() == AllReady;
        });
        using var delivery = await _http.PostAsync(new Uri($"{ClientUrl}/deliveries?seconds=60"), null);
        var job = JsonNode.Parse(await delivery.Content.ReadAsStringAsync())!["job"]!;
        Assert.Equal((40, 2), ((int)job["id"]!, (int)job["attempts"]!));
    }

    [Theory]
    [InlineData("f30f851", false)]
    [InlineData("f30f851", true)]
    [InlineData("a732600", false)]
    [InlineData("a732600", true)]
    [InlineData("0eae8c94", false)]
    [InlineData("0eae8c94", true)]
    public async Task The_hosted_state_machine_opens_with_its_payments(string release, bool fromBackup)
    {
        Unpack($"{release}-ledger");
        if (fromBackup)
        {
            Directory.Delete(_directory.File("data"), recursive: true);
            await RunAsync(
                ["snapshot", "restore", _directory.File("ledger.backup"), "--state-machine", .. NodeFlags()]);
        }

        using var node = new ProgramProcess(
            ["dotnet", SampleRunTests.ProgramOf("samples/Sqlite/LedgerService")],
            [
                $"--urls={ClientUrl}", $"--contentRoot={_directory.Path}", "--Raft:Id=1",
                $"--Raft:DataDirectory={_directory.File("data")}", $"--Raft:Members:1={Address}",
                .. AcceptRuntime("Raft", release, fromBackup),
            ]);
        await node.PrintsAsync("Application started");

        const string Alice = """{"balance":1275,"payments":50}""";
        await Eventually.HoldsAsync("the account has all payments", async () =>
        {
            using var account = await _http.GetAsync(new Uri($"{ClientUrl}/accounts/alice"));
            return await account.Content.ReadAsStringAsync() == Alice;
        });
        using var retry = JsonContent.Create(new { id = "p50", account = "alice", amount = 50 });
        using var paid = await _http.PostAsync(new Uri($"{ClientUrl}/payments"), retry);
        Assert.Equal(Alice, await paid.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task The_backup_is_restored_and_the_node_names_its_release()
    {
        var backup = ReleasedData.PathOf("fdd79b6.backup");
        await RunAsync(["snapshot", "restore", backup, .. NodeFlags()]);
        using var node = new ProgramProcess(["serve", .. NodeFlags(), "--http-port", $"{_port + 2}"]);
        await node.PrintsAsync("serves at");

        await AssertKeysAsync(await File.ReadAllBytesAsync($"{backup}.expected.txt"));
        Assert.Contains($"RaftKv {Release.Version} starts", node.Output, StringComparison.Ordinal);
        Assert.Matches(
            $@"RELEASE\s+1 .* {Release.Version}\n", await RunAsync(["client", "status", "--endpoints", Address]));
        Assert.Contains(
            $"raftkv_build_info{{version=\"{Release.Version}\"}} 1",
            await _http.GetStringAsync(new Uri($"http://127.0.0.1:{_port + 2}/metrics")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_backup_of_shards_is_restored()
    {
        var files = Unpack("fdd79b6-shards");
        Directory.Delete(_directory.File("data"), recursive: true);
        await RunAsync(["snapshot", "restore", _directory.File("shards.backup"), .. NodeFlags()]);
        using var node = new ProgramProcess(["serve", .. NodeFlags()]);
        await node.PrintsAsync("serves at");

        await AssertKeysAsync(files["expected.txt"]);
    }

    /// <summary>The logs of 0.12.0 and older have commands that have run under an older .NET.</summary>
    private static string[] AcceptRuntime(string section, string release, bool fromBackup) =>
        fromBackup || release == "0eae8c94" ? [] : [$"--{section}:AcceptRuntime={Environment.Version.Major}"];

    private static string Text(JsonNode? base64) =>
        Encoding.UTF8.GetString(Convert.FromBase64String((string?)base64 ?? ""));

    private static async Task<string> RunAsync(string[] arguments)
    {
        using var output = new StringWriter();
        Assert.True(await NodeCommandLine.RunAsync(arguments, output, output) == 0, $"{output}");
        return $"{output}";
    }

    private ProgramProcess StartEtcd(string peerUrl, params string[] flags) => new(
    [
        "etcd", "--name", "a", "--data-dir", _directory.File("data"), "--listen-peer-urls", $"http://{Address}",
        "--initial-advertise-peer-urls", peerUrl, "--listen-client-urls", ClientUrl,
        "--advertise-client-urls", ClientUrl, .. flags,
    ]);

    private async Task AwaitReadinessAsync(ProgramProcess node)
    {
        await node.PrintsAsync("serves at");
        await Eventually.HoldsAsync("the member is ready", async () =>
        {
            using var health = await _http.GetAsync(new Uri($"{ClientUrl}/readyz"));
            return health.IsSuccessStatusCode;
        });
    }

    private async Task AssertEtcdDataAsync(byte[] expected, int earlierRevision, int leaseId)
    {
        var all = await PostAsync("kv/range", """{"key":"AQ==","range_end":"AA=="}""");
        Assert.Equal(ReleasedData.Rows(expected), all["kvs"]!.AsArray().Select(Row));
        var past = await PostAsync("kv/range", $$"""{"key":"aGlzdG9yeQ==","revision":{{earlierRevision}}}""");
        Assert.Equal("history\tversion0", Row(past["kvs"]![0]));
        var lease = await PostAsync("lease/timetolive", $$"""{"ID":"{{leaseId}}","keys":true}""");
        Assert.Equal("leased", Text(lease["keys"]![0]));

        static string Row(JsonNode? pair) => $"{Text(pair!["key"])}\t{Text(pair["value"])}";
    }

    private string[] NodeFlags() =>
        ["--id", "1", "--member", $"1={Address}", "--data-directory", _directory.File("data")];

    private Dictionary<string, byte[]> Unpack(string archive)
    {
        var files = ReleasedData.Unpack(archive);
        foreach (var (path, bytes) in files)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_directory.File(path))!);
            File.WriteAllBytes(_directory.File(path), bytes);
        }

        return files;
    }

    private async Task AssertKeysAsync(byte[] expected)
    {
        await using var clerk = RaftKvClient.Connect(
            RaftKvClient.Options(Address) with { OperationTimeout = TimeSpan.FromMinutes(2) });
        var page = await clerk.ScanAsync(new KvScan());
        Assert.Null(page.Next);
        Assert.Equal(
            ReleasedData.Rows(expected),
                page.Items.Select(item => $"{item.Key}\t{Encoding.UTF8.GetString(item.Value.Span)}"));
    }

    private async Task<JsonNode> PostAsync(string path, string json)
    {
        using var body = new StringContent(json);
        using var response = await _http.PostAsync(new Uri($"{ClientUrl}/v3/{path}"), body);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == HttpStatusCode.OK, text);
        return JsonNode.Parse(text)!;
    }
}
