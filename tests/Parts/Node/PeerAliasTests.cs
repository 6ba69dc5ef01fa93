using System.Net;
using System.Net.Sockets;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>A member whose own peer URL is spelt differently in two of etcd's flags.</summary>
[Collection(nameof(RealProcesses))]
public sealed class PeerAliasTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private TimeSpan _timeout = TimeSpan.FromMinutes(3);
    private int _failingLookUps;
    private int _lookUps;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("a.test:2380", "10.0.0.1:2380")]
    [InlineData("10.0.0.1:2380", "a.test:2380")]
    [InlineData("a.test:2380", "a:2380")]
    public void The_spelling_in_the_list_of_members_counts(string listed, string advertised)
    {
        var settings = Translate(listed, advertised);

        Assert.Equal([listed], settings.Options.Members.Values);
        Assert.Equal(Translate(listed, listed).Plan.Initial, settings.Plan.Initial);
    }

    [Theory]
    [InlineData("10.0.0.2:2380")]
    [InlineData("10.0.0.1:2381")]
    public void Another_machine_or_port_is_refused(string advertised) => Assert.Contains(
        "has a=http://a.test:2380, but",
        Assert.Throws<UsageException>(() => Translate("a.test:2380", advertised)).Message);

    [Fact]
    public void A_first_start_waits_for_its_name()
    {
        _failingLookUps = 1;

        Assert.Equal(["a.test:2380"], Translate("a.test:2380", "10.0.0.1:2380").Options.Members.Values);
    }

    [Fact]
    public void A_name_that_stays_unknown_is_refused()
    {
        _failingLookUps = int.MaxValue;
        _timeout = TimeSpan.Zero;

        var refusal = Assert.Throws<UsageException>(() => Translate("a.test:2380", "10.0.0.1:2380"));

        Assert.Contains("a.test cannot be resolved", refusal.Message);
    }

    [Theory]
    [InlineData("a.test:2380", "a.test:2380")]
    [InlineData(null, "a.test:2380")]
    [InlineData("10.0.0.9:2380", "10.0.0.9:2380")]
    [InlineData("elsewhere.test:2380", "10.0.0.9:2380")]
    public void A_restart_asks_its_data_and_no_name_server(string? stored, string expected)
    {
        File.WriteAllText(_directory.File("wal-0000000000000001.log"), "");

        var settings = Translate("a.test:2380", "10.0.0.9:2380");

        Assert.Equal(expected, settings.Plan.AddressAtRestart(settings.Options.Members.Values.Single(), stored));
        Assert.Equal(0, _lookUps);
    }

    private EtcdSettings Translate(string listed, string advertised)
    {
        string[] flags =
        [
            "--name=a", $"--data-dir={_directory.Path}", $"--initial-advertise-peer-urls=http://{advertised}",
            $"--initial-cluster=a=http://{listed},b=http://b.test:2380",
        ];
        var hosts = new HostComparer(CancellationToken.None) { LookUp = LookUp, Timeout = _timeout };
        return new EtcdSettings(EtcdArguments.Parse(flags, new Dictionary<string, string>()), hosts);
    }

    private IPAddress[] LookUp(string name) => ++_lookUps <= _failingLookUps
        ? throw new SocketException((int)SocketError.HostNotFound)
        : [IPAddress.Parse("fd00::1"), IPAddress.Parse("10.0.0.1")];
}
