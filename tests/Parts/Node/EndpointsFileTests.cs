using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.Parts.Node;

public sealed class EndpointsFileTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("node0ip=a\nnode0port=1\nnode1ip=::1\nnode1port=2")]
    [InlineData("\uFEFF# nodes\r\n Node0IP = a \r\nnode0port=\"1\"\r\n\r\nnode1ip=[::1] # here\r\nnode1port=2\r\n")]
    [InlineData("node10port=2\nnode10ip=::1\nrpcserverip=b\nnode2ip=a\nnode2port=1\n")]
    [InlineData("node0ip=a\nnode0port=1\nnode1ip=::1\nnode1port=2\nnode1ip=::1\nnode1port=7788\n")]
    public void Ordinary_variants_name_the_same_nodes(string text) =>
        Assert.Equal(["a:1", "[::1]:2"], EndpointsFile.Read(FileWith(text)));

    [Theory]
    [InlineData("", "names no node")]
    [InlineData("node0ip=a", "node0port is missing")]
    [InlineData("node0ip=a\nnode0port: 1", "line 2 is 'node0port: 1'")]
    [InlineData("node0ip=a\nnode0port=70000", "The port of 'a:70000'")]
    public void A_mistake_is_refused_with_its_cause(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<UsageException>(() => EndpointsFile.Read(FileWith(text))).Message);

    [Theory]
    [InlineData("")]
    [InlineData("node0ip=127.0.1.1\r\nnode0port=29016\r\nnode1ip=127.0.1.1\r\nnode1port=29017\r\n")]
    public void An_earlier_file_is_replaced(string text)
    {
        var file = FileWith(text);

        EndpointsFile.Write(file, ["a:1", "b:2"]);

        Assert.Equal("node0ip=a\nnode0port=1\nnode1ip=b\nnode1port=2\n", File.ReadAllText(file));
    }

    [Theory]
    [InlineData("{\"Id\": 1}")]
    [InlineData("# My notes\n")]
    [InlineData("node0ip=a\nnode0port=1\nrpcserverip=b\n")]
    [InlineData("\0\u0001")]
    public void A_file_of_another_kind_stays(string text)
    {
        var file = FileWith(text);

        Assert.Throws<UsageException>(() => EndpointsFile.Write(file, ["a:1"]));

        Assert.Equal(text, File.ReadAllText(file));
    }

    private string FileWith(string text)
    {
        File.WriteAllText(_directory.File("test.conf"), text);
        return _directory.File("test.conf");
    }
}
