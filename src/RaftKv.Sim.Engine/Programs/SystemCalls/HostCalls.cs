using System.Net;
using System.Runtime.InteropServices;
using System.Text;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Answers system calls on the names of hosts.</summary>
internal static unsafe class HostCalls
{
    private const int NoName = 5;

    public static int GetHostName(byte* buffer, int length)
    {
        using var outside = HookTable.Leave();
        buffer[Encoding.UTF8.GetBytes(ProgramProcess.Current.Host.Node.Name, new Span<byte>(buffer, length - 1))] = 0;
        return 0;
    }

    public static int GetHostEntryForName(byte* name, int family, HostEntry* entry)
    {
        using var outside = HookTable.Leave();
        *entry = default;
        var text = Marshal.PtrToStringUTF8((nint)name)!;
        if (AddressesOf(text) is not [_, ..] addresses)
        {
            // The program may catch the exception and retry for ever. Then only this line shows why.
            var process = ProgramProcess.Current;
            process.Scheduler.Record(process.Loop, TraceKind.Connection, 0, 0, $"no host has the name '{text}'");
            return NoName;
        }

        var list = (HostAddress*)NativeMemory.AllocZeroed((nuint)addresses.Length, (nuint)sizeof(HostAddress));
        for (var i = 0; i < addresses.Length; i++)
            System.Buffers.Binary.BinaryPrimitives.WriteUInt32BigEndian(new Span<byte>(list[i].Bytes, 4), addresses[i]);
        *entry = new HostEntry
        {
            Name = (byte*)Marshal.StringToCoTaskMemUTF8(text),
            Addresses = list,
            Count = addresses.Length,
        };
        return 0;
    }

    public static void FreeHostEntry(HostEntry* entry)
    {
        Marshal.FreeCoTaskMem((nint)entry->Name);
        NativeMemory.Free(entry->Addresses);
    }

    /// <summary>Returns the name of a host for its address.</summary>
    public static int GetNameInfo(
        byte* address, uint length, byte isVersion6, byte* host, uint hostLength, byte* service, uint serviceLength,
        int flags)
    {
        using var outside = HookTable.Leave();
        var ip = System.Buffers.Binary.BinaryPrimitives.ReadUInt32BigEndian(
            new ReadOnlySpan<byte>(address + (isVersion6 != 0 ? 12 : 0), 4));
        var node = ProgramProcess.Current.Host.World.Nodes.FirstOrDefault(node => Endpoint.AddressOf(node.Index) == ip);
        var name = node?.Name ?? (ip == Endpoint.Loopback ? "localhost" : null);
        if (name is null)
            return NoName;
        host[Encoding.UTF8.GetBytes(name, new Span<byte>(host, (int)hostLength - 1))] = 0;
        return 0;
    }

    /// <summary>A service has the addresses of all its copies, from a random one on, as with round-robin DNS.</summary>
    private static uint[] AddressesOf(string name)
    {
        if (AddressOf(name) is { } address)
            return [address];
        var process = ProgramProcess.Current;
        if (process.Host.Options.Apis.Any(api => api.HasHost(name)))
            return [AddressOf("client")!.Value];
        var services = process.Host.Options.Services;
        if (services.FirstOrDefault(each => name.Equals(each.Name, StringComparison.OrdinalIgnoreCase))
            is not { } service)
            return [];
        var all = service.Hosts.Select(host => AddressOf(host)!.Value).ToArray();
        var first = process.Entropy.Choose("first address", all.Length);
        return [.. all[first..], .. all[..first]];
    }

    private static uint? AddressOf(string name)
    {
        if (name is "localhost")
            return Endpoint.Loopback;
        if (IPAddress.TryParse(name, out var ip))
            return System.Buffers.Binary.BinaryPrimitives.ReadUInt32BigEndian(ip.MapToIPv4().GetAddressBytes());
        var node = ProgramProcess.Current.Host.World.Nodes.FirstOrDefault(
            node => string.Equals(node.Name, name, StringComparison.OrdinalIgnoreCase));
        return node is null ? null : Endpoint.AddressOf(node.Index);
    }

    internal struct HostEntry
    {
        public byte* Name;
        public byte** Aliases;
        public HostAddress* Addresses;
        public int Count;
    }

    internal struct HostAddress
    {
        public fixed byte Bytes[16];
        public uint IsVersion6;
        public uint Scope;
    }
}
