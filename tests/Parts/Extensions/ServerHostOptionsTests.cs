using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using RaftKv.Consensus;
using RaftKv.Extensions;
using RaftKv.Hosting.Nodes;
using RaftKv.KeyValue;
using RaftKv.Node.Startup;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Extensions;

public sealed class ServerHostOptionsTests
{
    private static readonly string[] _least = ["Id=1", "Members:1=127.0.0.1:7001", "DataDirectory=data"];

    /// <summary>The beginnings of the options that only <c>serve</c> has, with the reason.</summary>
    private static readonly (string Prefix, string Reason)[] _onlyOfServe =
    [
        ("Http", "the application has its own health checks and metrics"),
        ("Etcd", "AddEtcdApi takes EtcdOptions"),
        ("Log", "the application has its own loggers"),
        ("Shards", "a host founds no store with shards"),
    ];

    /// <summary>The settings that the server's options do not carry. The tests of real hosts use them.</summary>
    private static readonly string[] _usedByHost =
    [
        "Id", "Members", "DataDirectory", "CaFile", "CertFile", "KeyFile", "ClientCaFile", "AllowPlaintext",
        "ValueMemoryMegabytes",
    ];

    public static TheoryData<string> SharedSettings =>
        [.. typeof(ServerSettings).GetProperties().Select(setting => setting.Name).Except(_usedByHost)];

    /// <summary>An empty section of permissions admits no client.</summary>
    [Fact]
    public void Every_option_but_the_permissions_keeps_its_default_if_it_is_null()
    {
        var options = typeof(ServerHostOptions).GetProperties()
            .Where(option => option.Name != nameof(ServerHostOptions.Permissions));
        var nulls = options.Select(option => KeyValuePair.Create<string, string?>(option.Name, null));

        var read = new ServerSection(new ConfigurationBuilder().AddInMemoryCollection(nulls).Build()).Read();

        Assert.All(options, option => Assert.Equal(option.GetValue(new ServerHostOptions()), option.GetValue(read)));
    }

    [Fact]
    public void A_host_has_each_option_of_serve_that_has_no_reason_to_be_absent() => Assert.All(
        NodeOptionsLoader.All,
        option => Assert.Equal(
            _onlyOfServe.Any(absent => option.Name.StartsWith(absent.Prefix, StringComparison.Ordinal)),
            typeof(ServerHostOptions).GetProperty(option.Name) is null));

    [Theory]
    [MemberData(nameof(SharedSettings))]
    public void Each_shared_setting_reaches_the_server(string name) =>
        Assert.NotEqual(ServerOf(), ServerOf($"{name}={OtherValueOf(typeof(ServerSettings).GetProperty(name)!)}"));

    /// <summary>Records are equal only if the same limits are unset, and those share the application's heap.</summary>
    [Fact]
    public void A_host_has_the_defaults_of_the_library()
    {
        var server = ServerOf();

        Assert.Equal(new KvOptions(), server.KeyValue);
        Assert.Equal(new RpcOptions(), server.Rpc);
        Assert.Equal(new StorageOptions(), server.Storage);
        Assert.Equal(new ReplicaOptions { Raft = new RaftOptions { Id = new NodeId(1) } }, server.Replica);
    }

    [Fact]
    public void A_history_whose_limit_is_set_to_the_default_keeps_that_limit() =>
        Assert.True(ServerOf("MaxHistoryMegabytes=64").KeyValue.HasMaxHistoryBytes);

    [Fact]
    public void A_host_derives_what_serve_derives()
    {
        var server = ServerOf("ListenAddress=127.0.0.2", "ElectionTimeoutMs=30000");

        Assert.Equal(("127.0.0.2:7001", TimeSpan.FromMinutes(1)), (server.ListenAddress, server.Rpc.StallTimeout));
    }

    [Theory]
    [InlineData("Id=2000000000", "Members:2000000000=127.0.0.1:7002")]
    [InlineData("Members:02=127.0.0.1:7002")]
    [InlineData("ElectionTimeoutMs=3600000", "HeartbeatIntervalMs=600000")]
    [InlineData("snapshoteveryentries=1024", "AllowPlaintext= True ", "Start=5")]
    public void A_host_accepts_values_that_serve_refuses_because_it_always_has(params string[] settings) =>
        Assert.Empty(Read(settings).ProblemsWith(new ServerContent(HasStore: true), isSet: _ => false));

    /// <summary>The framework's binder would skip or misread each of these.</summary>
    [Theory]
    [InlineData("Start=Init,Join", "Start must be Serve or Init or")]
    [InlineData("Store=7", "Store must be HashMap or SkipList, but is '7'")]
    [InlineData("CaFile:0=ca.crt", "CaFile must be a single value")]
    [InlineData("Members:2:Host=b", "Members must have an address for each id")]
    [InlineData("Id=one", "Id must be a whole number up to 2147483647, but is 'one'")]
    [InlineData("Idd=1", "'Idd' is no setting")]
    public void A_wrong_value_is_refused_with_its_setting(string setting, string reason) => Assert.Contains(
        reason, Assert.Throws<OptionsValidationException>(() => Read(setting)).Message, StringComparison.Ordinal);

    private static object OtherValueOf(PropertyInfo setting) => setting.GetValue(new ServerHostOptions()) switch
    {
        bool isOn => !isOn,
        int number => number == 0 ? 1 : number - 1,
        KvStoreKind => KvStoreKind.SkipList,
        _ => "127.0.0.1:7002",
    };

    private static ServerHostOptions Read(params string[] settings) =>
        new ServerSection(new ConfigurationBuilder().AddCommandLine([.. _least, .. settings]).Build()).Read();

    private static KvServerOptions ServerOf(params string[] settings) => Read(settings).ToServerOptions(hosted: null);
}
