using System.Net;
using System.Runtime.InteropServices;
using System.Text;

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
        if (AddressOf(Marshal.PtrToStringUTF8((nint)name)!) is not { } address)
            return NoName;
        var list = (HostAddress*)NativeMemory.AllocZeroed((nuint)sizeof(HostAddress));
        System.Buffers.Binary.BinaryPrimitives.WriteUInt32BigEndian(new Span<byte>(list->Bytes, 4), address);
        *entry = new HostEntry
        {
            Name = (byte*)Marshal.StringToCoTaskMemUTF8(Marshal.PtrToStringUTF8((nint)name)),
            Addresses = list,
            Count = 1,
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
