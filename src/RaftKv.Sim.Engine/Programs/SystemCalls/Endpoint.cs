namespace RaftKv.Sim.Programs;

/// <summary>An IPv4 address and a port. IPv6 sockets use the mapped form of the same addresses.</summary>
internal readonly record struct Endpoint(uint Address, ushort Port)
{
    public const uint Any = 0;
    public const uint Loopback = 0x7F000001;

    private const int Version4 = 2;
    private const int Version6 = 10;

    /// <summary>The address of a host in the simulated network: 10.0.0.1 for the first one.</summary>
    public static uint AddressOf(int host) => 0x0A000001u + (uint)host;

    /// <summary>Reads a <c>sockaddr</c>.</summary>
    public static Endpoint Read(ReadOnlySpan<byte> address)
    {
        var port = (ushort)((address[2] << 8) | address[3]);
        var ip = address[0] == Version4 ? address.Slice(4, 4) : address.Slice(20, 4);
        var number = (uint)((ip[0] << 24) | (ip[1] << 16) | (ip[2] << 8) | ip[3]);
        var isMapped = address[0] == Version4 || address[18] == 0xFF;
        return new Endpoint(isMapped ? number : number == 1 ? Loopback : Any, port);
    }

    /// <summary>Writes a <c>sockaddr</c>.</summary>
    /// <returns>Its length.</returns>
    public int Write(Span<byte> address, bool isVersion6)
    {
        var length = isVersion6 ? 28 : 16;
        address = address[..length];
        address.Clear();
        address[0] = (byte)(isVersion6 ? Version6 : Version4);
        (address[2], address[3]) = ((byte)(Port >> 8), (byte)Port);
        if (isVersion6 && Address != Any)
            address[18] = address[19] = 0xFF;
        System.Buffers.Binary.BinaryPrimitives.WriteUInt32BigEndian(address[(isVersion6 ? 20 : 4)..], Address);
        return length;
    }
}
