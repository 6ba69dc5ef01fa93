using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>Short forms of a <see cref="LabCall"/> with one response.</summary>
internal static class EtcdCalls
{
    public static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>Makes a call as root, which must succeed.</summary>
    public static async Task<T> AskAsync<T>(this EtcdServices member, IMessage request)
    {
        var call = new LabCall(member, request, Login.Root);
        Assert.Null(await call.End);
        return (T)call.Responses[0];
    }

    /// <summary>Makes a call as root.</summary>
    /// <returns>The text of its error, on which etcd's clients rely; null if it succeeds.</returns>
    public static async Task<string?> ErrorOfAsync(this EtcdServices member, IMessage request) =>
        (await new LabCall(member, request, Login.Root).End)?.Message;

    /// <returns>The revision of the write.</returns>
    public static async Task<long> PutAsync(this EtcdServices member, string key, int valueBytes = 1)
    {
        var put = new PutRequest { Key = Bytes(key), Value = ByteString.CopyFrom(new byte[valueBytes]) };
        return (await member.AskAsync<PutResponse>(put)).Header.Revision;
    }
}
